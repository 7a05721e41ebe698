package contexttree

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyNewAfterFuncsAreDetached(t *testing.T) {
	root, cancel := context.WithCancel(context.Background())
	stopOld := context.AfterFunc(root, func() {})
	snapshot := Take(root)
	stopNew := context.AfterFunc(root, func() {})
	child, stop := context.WithCancel(root)
	defer stop()
	snapshot.DetachAfterFuncs(root)
	cancel()
	if stopOld() || child.Err() == nil {
		t.Error("an old function or a new context has outlived its parent")
	}
	if !stopNew() {
		t.Error("the new function has been called")
	}
}

func TestOnlySimulatedContextsAreDetached(t *testing.T) {
	root, cancel := context.WithCancel(context.Background())
	snapshot := Take(root)
	outside, stop := context.WithTimeout(root, 24*time.Hour)
	defer stop()
	outside.Done()
	var inside []context.Context
	leak := func(ctx context.Context, _ context.CancelFunc) context.Context {
		inside = append(inside, ctx)
		return ctx
	}
	synctest.Test(t, func(*testing.T) {
		leak(context.WithCancel(root)).Done()
		leak(context.WithCancel(outside)).Done()
	})
	snapshot.DetachSimulated(root)
	cancel()
	if outside.Err() == nil {
		t.Error("a context from outside of the bubble has outlived its parent")
	}
	for i, ctx := range inside {
		if ctx.Err() != nil {
			t.Errorf("context %d of the bubble has ended with %v", i, ctx.Err())
		}
	}
}

// A context without a Done channel does not show who has made it. To stop a bubble's timer from outside is fatal.
func TestContextWithOnlyATimerIsCancelled(t *testing.T) {
	root, cancel := context.WithCancel(context.Background())
	snapshot := Take(root)
	var children []context.Context
	leak := func(ctx context.Context, _ context.CancelFunc) { children = append(children, ctx) }
	leak(context.WithTimeout(root, time.Hour))
	synctest.Test(t, func(*testing.T) { leak(context.WithTimeout(root, time.Hour)) })
	snapshot.DetachSimulated(root)
	cancel()
	for i, ctx := range children {
		if ctx.Err() == nil {
			t.Errorf("context %d has outlived its parent", i)
		}
	}
}

func TestAbandonedWaitersSleepOn(t *testing.T) {
	ctx, cancel := context.WithCancel(context.Background())
	abandoned := ctx.Done()
	AbandonWaiters(ctx)
	cancel()
	<-ctx.Done()
	select {
	case <-abandoned:
		t.Error("the old channel is closed")
	default:
	}
}
