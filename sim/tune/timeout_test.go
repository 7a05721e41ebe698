package tune_test

import (
	"errors"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/internal/run/config"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/internal/sweep"
	"driftlock/sim/simtest"
	"driftlock/sim/tune"
)

// A lateTest is one whose -timeout is over.
type lateTest struct{ *testing.T }

func (lateTest) Deadline() (time.Time, bool) { return time.Now(), true }

func TestSweepStopsBeforeTheTimeout(t *testing.T) {
	e := tune.Experiment{
		Axes:     []tune.Dimension{tune.Drifts(0, 100)},
		Workload: func(p *sim.Process, _ tune.Setting) { _ = p.Sleep(time.Second) },
		Options:  []sim.Option{simtest.InBubble(t), world.WithRules(func(r *config.Config) { r.Test = lateTest{t} })},
	}
	if g, err := e.Run(t.Context()); !errors.Is(err, sweep.ErrTimeout) || g.Complete {
		t.Errorf("Run returns %v and the grid\n%v", err, g)
	}
	if g, err := e.Margins(t.Context(), sim.Service()); !errors.Is(err, sweep.ErrTimeout) || g.Complete || len(g.Cells) != 2 {
		t.Errorf("Margins returns %v and the grid\n%v", err, g)
	}
}
