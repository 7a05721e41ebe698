package proprun

import (
	"context"
	"testing"

	"driftlock/sim/internal/goruntime/contexttree"

	"pgregory.net/rapid"
)

// Say that a workload calls context.WithCancel(rt.Context()), and hangs. The new context has a channel of the run's
// synctest bubble. When rapid cancels the parent, that channel is closed from outside of the bubble, and the runtime ends
// the test binary. So after a call of Run, this file detaches what its runs have attached to the test's contexts.

// A contextGuard guards the contexts of the test and of the case during one call of Run.
type contextGuard struct {
	t       *testing.T
	rt      *rapid.T
	lastOwn *context.Context // the last rt.Context that a guard has asked for before the property did

	existing contexttree.Snapshot // the contexts from before the first run
	isShared bool                 // the property has called rt.Context before Run
}

func guardContexts(t *testing.T, rt *rapid.T, lastOwn *context.Context) *contextGuard {
	g := &contextGuard{t: t, rt: rt, lastOwn: lastOwn, existing: contexttree.Take(t.Context())}
	g.addCase(rt)
	return g
}

// addCase lets a workload use the context of a case.
func (g *contextGuard) addCase(rt *rapid.T) {
	ctx := rt.Context() // rapid makes it at the first call
	g.isShared = g.existing[ctx] && ctx != *g.lastOwn
	if !g.isShared {
		*g.lastOwn = ctx
	}
	ctx.Done() // or the first bubble that asks for the channel would own it
	g.existing[ctx] = true
}

func (g *contextGuard) detach(hasFailedRun bool) {
	g.existing.DetachSimulated(g.t.Context())
	// An AfterFunc does not show who has made it. A test that passes may need one from outside of the simulation.
	switch {
	case hasFailedRun:
		g.existing.DetachAfterFuncs(g.t.Context())
	case !g.isShared:
		g.existing.DetachAfterFuncs(g.rt.Context())
	}
}
