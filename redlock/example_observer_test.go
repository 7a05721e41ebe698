package redlock_test

import (
	"context"
	"fmt"
	"time"

	"driftlock/redlock"
	"driftlock/redlock/memlock"
)

type printer struct{}

func (printer) Observe(_ context.Context, e redlock.Event) { fmt.Println(e.Kind, e.Key, e.Err) }

func ExampleWithObserver() {
	dl := memlock.New(redlock.WithObserver(printer{})) // the real lock, over a server in memory
	defer dl.Close()
	ctx := context.Background()
	token, _ := dl.Acquire(ctx, "orders", time.Minute)
	dl.Release(ctx, "orders", token)
	// Output:
	// attempted orders <nil>
	// granted orders <nil>
	// released orders <nil>
}
