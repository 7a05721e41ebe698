package tests

import (
	"context"
	"crypto/rand"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
)

// WithRedlock runs work under the Redlock algorithm, as Redis' manual gives it.
//
// Correct because a majority has the key, and work stops at TTL - 1 % - 2 ms after the first request, which is the
// drift that sim.Service documents.
func WithRedlock(ctx context.Context, nodes []*redis.Client, bug Bug, work func(context.Context) error) error {
	const key, ttl = "lock:ledger", 10 * time.Second
	drift, quorum := ttl/100+2*time.Millisecond, len(nodes)/2+1
	switch bug {
	case "NoDrift":
		drift = 0
	case "SmallFactor":
		drift = ttl/1000 + 2*time.Millisecond
	case "DriftAdded":
		drift = -drift
	case "HalfQuorum":
		quorum = len(nodes) / 2
	}
	each := func(ctx context.Context, f func(context.Context, *redis.Client)) {
		ctx, cancel := context.WithTimeout(ctx, 500*time.Millisecond)
		defer cancel()
		var wg sync.WaitGroup
		for _, node := range nodes {
			wg.Go(func() { f(ctx, node) })
		}
		wg.Wait()
	}
	for ; ctx.Err() == nil; sleep(ctx, jitter(100*time.Millisecond, 300*time.Millisecond)) {
		owner, asked := rand.Text(), time.Now()
		var votes atomic.Int32
		each(ctx, func(ctx context.Context, node *redis.Client) {
			if node.SetNX(ctx, key, owner, ttl).Val() {
				votes.Add(1)
			}
		})
		free := func() {
			each(context.WithoutCancel(ctx), func(ctx context.Context, node *redis.Client) {
				release.Run(ctx, node, []string{key}, owner)
			})
		}
		if bug == "ElapsedIgnored" {
			asked = time.Now()
		}
		if until := asked.Add(ttl - drift); int(votes.Load()) >= quorum && time.Now().Before(until) {
			defer free()
			ctx, cancel := context.WithDeadline(ctx, until)
			defer cancel()
			return work(ctx)
		}
		free()
	}
	return ctx.Err()
}
