package tests

import (
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
	"driftlock/sim/tune"
	"driftlock/sim/tune/grid"
)

// The sweeps of the manual, with the statuses that the release gave them.

func wantStatuses(t *testing.T, e tune.Experiment, want ...grid.Status) {
	g, err := e.Run(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for i, cell := range g.Cells {
		if cell.Status != want[i] {
			t.Errorf("cell %d is %s, want %s:\n%v", i, cell.Status, want[i], g)
		}
	}
}

func TestCorrectSweepOfWork(t *testing.T) {
	wantStatuses(t, tune.Experiment{
		Axes: []tune.Dimension{tune.Factors(0.001, 0.05), tune.TTLs(10 * time.Second), tune.Drifts(10_000 * clock.PPM)},
		Runs: 50,
		Workload: func(p *sim.Process, s tune.Setting) {
			lock := p.Lock()
			if token, err := lock.Acquire(p.Context(), "job", s.TTL()); err == nil {
				p.Sleep(10 * time.Second)
				lock.Release(p.Context(), "job", token)
			}
		},
	}, grid.Violated, grid.Held)
}

func TestCorrectSweepOfLeases(t *testing.T) {
	lease := tune.Vary("lease", time.Second, 2100*time.Millisecond, 5*time.Second)
	wantStatuses(t, tune.Experiment{
		Axes:    []tune.Dimension{lease, tune.Servers(1)},
		Runs:    10,
		Options: []sim.Option{simtest.InBubble(t), simtest.LockKeys("lock")},
		Workload: func(p *sim.Process, s tune.Setting) {
			ctx, rdb := p.Context(), simredis.Client(p, "A")
			for !rdb.SetNX(ctx, "lock", p.Name(), lease.In(s)).Val() {
				if p.Sleep(300*time.Millisecond) != nil {
					return
				}
			}
			leave := p.Critical("job")
			time.Sleep(2 * time.Second)
			leave()
			rdb.Del(ctx, "lock")
		},
	}, grid.Violated, grid.Held, grid.ShowsNothing)
}
