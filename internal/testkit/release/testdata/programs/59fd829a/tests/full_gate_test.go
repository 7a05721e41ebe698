package tests

// Each TestStrict of this package passes with DRIFTLOCK_STRICT=all.

import (
	"context"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/simtest"
)

func TestStrictTurns(t *testing.T) {
	simtest.Check(t, sim.Service().Durable(), func(p *sim.Process) {
		lock := p.Lock(redlock.WithTurns())
		redlock.Do(p.Context(), lock, "job", ttl, func(ctx context.Context, _ redlock.Token) error {
			defer p.Critical("job")()
			return clock.Sleep(ctx, p.Clock(), time.Second)
		})
	})
}
