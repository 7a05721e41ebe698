package contexttree

import (
	"context"
	"testing"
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
