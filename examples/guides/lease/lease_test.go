package lease

import (
	"cmp"
	"context"
	"flag"
	"os"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
	_ "driftlock/sim/simtest/full"
	"driftlock/sim/tune"
	"driftlock/sim/tune/grid"
)

var reportFolder = flag.String("report", "", "save the sweep in this folder")

func export(allowance time.Duration) sim.Workload {
	return func(p *sim.Process) {
		Hold(p.Context(), simredis.Client(p, "A"), p.Name(), allowance, func(ctx context.Context) {
			defer p.Critical("export")() // two clients must never be in here at once
			<-ctx.Done()
		})
	}
}

// To see the report: FAIL=1 go test -run 'TestExport$' -rapid.seed=1 -rapid.nofailfile
func TestExport(t *testing.T) {
	if os.Getenv("FAIL") == "" {
		t.Skip("it is meant to fail: set FAIL=1 to see the report")
	}
	simtest.Check(t, sim.Service(), export(20*time.Millisecond))
}

func TestMargin(t *testing.T) {
	work := export(20 * time.Millisecond)
	m := simtest.Margins(t, sim.Service().Drift(5000*clock.PPM).Length(15*time.Second), work)[0]
	if m.AtLeast(-77*time.Millisecond) || !m.AtLeast(-83*time.Millisecond) {
		t.Fatalf("want -80ms, got %v", m)
	}
	v, err := sim.Test(*m.Scenario, sim.Do(work), simtest.InBubble(t))
	if err != nil || v.OK() {
		t.Errorf("the scenario of a negative margin shows no overlap: %v", err)
	}
}

func sweep(t *testing.T) *grid.Grid {
	allowance := tune.Vary("allowance", 20*time.Millisecond, 80*time.Millisecond, 250*time.Millisecond)
	result, err := tune.Experiment{
		Axes:     []tune.Dimension{allowance, tune.Drifts(200*clock.PPM, 2000*clock.PPM, 1*clock.Percent)},
		Workload: func(p *sim.Process, s tune.Setting) { export(allowance.In(s))(p) },
		Options:  []sim.Option{simtest.InBubble(t)},
	}.Margins(t.Context(), sim.Service())
	if err != nil {
		t.Fatal(err)
	}
	return result
}

// To see the table, and save the page: go test -v -run 'TestSweep$' -report report
func TestSweep(t *testing.T) {
	result := sweep(t)
	t.Log("\n", result)
	if err := tune.Save(cmp.Or(*reportFolder, t.TempDir()), result); err != nil {
		t.Fatal(err)
	}
}
