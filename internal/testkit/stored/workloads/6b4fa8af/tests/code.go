package tests

import (
	"context"
	"time"

	"driftlock/redlock"
	"driftlock/sim"
)

const ttl = 10 * time.Second

// writeUnfenced writes without a fencing token, after a second of work under a lock.
func writeUnfenced(p *sim.Process, lock redlock.Locker) {
	redlock.Do(p.Context(), lock, "k", ttl, func(ctx context.Context, _ redlock.Token) error {
		p.Sleep(time.Second)
		return p.Resource("row").Write(ctx)
	})
}
