package redlock

// The lock is not reentrant. A call that asks for a key which its own context holds would wait without a word.

import (
	"context"
	"errors"
	"slices"
	"time"
)

// heldKey is the context key under which Do and Watch keep their token.
type heldKey string

// A holderContext has the tokens of DoAll under their heldKey. A chain of values would slow down every lookup.
type holderContext struct {
	context.Context
	tokens map[string]Token
}

// Value implements context.Context.
func (c holderContext) Value(key any) any {
	if name, ok := key.(heldKey); ok {
		if token, isHeld := c.tokens[string(name)]; isHeld {
			return token
		}
	}
	return c.Context.Value(key)
}

// explainNesting returns f, with a note if the call was refused a key that its context holds. Only a refusal shows
// that: the context may hold a key of that name on other servers.
func explainNesting(ctx context.Context, f *failure) *failure {
	if !errors.Is(f, ErrLockAlreadyHeld) {
		return f
	}
	if outer, _ := ctx.Value(heldKey(f.key)).(Token); !outer.Valid() {
		return f
	}
	nested := *f // observers may have kept f
	nested.note = "this call is nested inside a Do or Watch that holds the same key, and the lock is not reentrant"
	return &nested
}

// reportIfNested reports a call that is about to wait for its own context's key, after its first refusal.
func (l *core) reportIfNested(ctx context.Context, called time.Time, n int, refusal *failure) {
	nested := explainNesting(ctx, refusal)
	if nested == refusal {
		return
	}
	e := Event{Kind: WaitsForItself, Key: refusal.key, Node: -1, Attempt: n, Err: nested}
	l.report(ctx, called, e)
	t, inProduction := l.transport.(*transport)
	if inProduction && !t.simulated() && !slices.ContainsFunc(l.observers, isSlog) && !l.hasWarned.Swap(true) {
		Slog(nil).Observe(ctx, e)
	}
}

func isSlog(o Observer) bool {
	_, is := o.(*slogger)
	return is
}
