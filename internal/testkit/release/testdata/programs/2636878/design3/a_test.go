package x

import (
	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/simtest"
	"testing"
	"time"
)

func TestMyWorker(t *testing.T) {
	simtest.Check(t, sim.Drift(200*clock.PPM).Nodes(3, 7), func(p *sim.Process) { // ordinary blocking code
		dl := p.Lock(redlock.WithClockDriftFactor(0.01))
		token, err := dl.Acquire(p.Context(), "orders", 10*time.Second)
		if err != nil {
			return
		}
		defer dl.Release(p.Context(), "orders", token)
		p.Sleep(token.Remaining() / 2)
	})
}
