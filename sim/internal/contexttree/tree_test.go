package contexttree

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyNewContextsAreDetached(t *testing.T) {
	derive := func(parent context.Context) context.Context {
		ctx, cancel := context.WithTimeout(parent, 24*time.Hour)
		t.Cleanup(cancel)
		return ctx
	}
	root, cancel := context.WithCancel(context.Background())
	old := derive(root)
	snapshot := Take(root)
	child, grandchild := derive(root), derive(old)
	snapshot.DetachNew(root)
	cancel()
	if old.Err() == nil {
		t.Error("an old context has outlived its parent")
	}
	if child.Err() != nil || grandchild.Err() != nil {
		t.Errorf("the new contexts have ended with %v and %v", child.Err(), grandchild.Err())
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
		leak(context.WithTimeout(root, time.Hour))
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
