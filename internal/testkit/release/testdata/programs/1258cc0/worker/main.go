// Worker does a job that only one process may do at a time, and stops as soon as it has lost
// its lock. It needs no server, because memlock is the real lock with its keys in memory.
package main

import (
	"context"
	"fmt"
	"time"

	"driftlock/redlock"
	"driftlock/redlock/memlock"
)

func main() {
	lock := memlock.New() // in production: redlock.NewDistributedLock
	go func() {
		time.Sleep(time.Second)
		lock.Lose("orders") // as if the servers had lost the key
	}()
	err := redlock.Do(context.Background(), lock, "orders", 10*time.Second, ship)
	fmt.Println("stopped:", err)
}

// ship ships orders until ctx ends, which happens when the lock is lost.
func ship(ctx context.Context, _ redlock.Token) error {
	for order := 1; ; order++ {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(200 * time.Millisecond):
			fmt.Println("shipped order", order)
		}
	}
}
