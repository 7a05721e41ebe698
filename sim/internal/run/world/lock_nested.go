package world

import (
	"context"

	"driftlock/sim/internal/run/cluster"
)

// In p.Witness(withMetrics(p.Lock())), each call passes two witnesses, which would record one lease as two. So the
// outer witness marks the call's context, and the inner witness only passes such a call on.

// A witnessedCall is the context key of that mark.
type witnessedCall struct {
	client *cluster.Client // one process may build the lock, and another give it a witness
	key    string
}

// marking returns the context for a call of the wrapped lock.
func (w *witness) marking(ctx context.Context, key string) context.Context {
	mayWrapWitness := w.isOwn && !w.recognised
	if !mayWrapWitness || ctx == nil { // the lock reports a nil context
		return ctx
	}
	return context.WithValue(ctx, witnessedCall{w.p.client, key}, true)
}

// isNested reports whether an outer witness records this call.
func (w *witness) isNested(ctx context.Context, key string) bool {
	mayBeWrapped := w.recognised || w.p.hasWitness.Load()
	return mayBeWrapped && ctx != nil && ctx.Value(witnessedCall{w.p.client, key}) != nil
}
