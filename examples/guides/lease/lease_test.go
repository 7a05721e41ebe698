package lease

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit/child"
	"driftlock/sim"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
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

func TestExport(t *testing.T) {
	simtest.RequireMachines(t)
	child.Fails(t, func() {
		simtest.Check(t, sim.Service(), export(20*time.Millisecond))
	}, "two-holders", "stop the work at least 8.ms earlier")
}

func TestMargin(t *testing.T) {
	simtest.RequireMachines(t)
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

func TestSweep(t *testing.T) {
	simtest.RequireMachines(t)
	allowance := tune.Vary("allowance", 20*time.Millisecond, 80*time.Millisecond, 250*time.Millisecond)
	result, err := tune.Experiment{
		Axes:     []tune.Dimension{allowance, tune.Drifts(200*clock.PPM, 2000*clock.PPM, 10_000*clock.PPM)},
		Workload: func(p *sim.Process, s tune.Setting) { export(allowance.In(s))(p) },
		Options:  []sim.Option{simtest.InBubble(t)},
	}.Margins(t.Context(), sim.Service())
	if err != nil {
		t.Fatal(err)
	}
	t.Log("\n", result)
	for _, c := range result.Cells {
		drift, trust := c.At["drift"].Number, 10-c.At["allowance"].Number
		want := 10/(1+drift) - trust/(1-drift)
		if math.Abs(time.Duration(*c.WorstMargin).Seconds()-want) > 0.003 || (c.Status == grid.Held) != (want > 0) {
			t.Errorf("%v: want %.4f s, got %v, %s", c.At, want, c.WorstMargin, c.Status)
		}
	}
	folder := cmp.Or(*reportFolder, t.TempDir())
	if err := errors.Join(tune.Save(folder, result), tune.Save(folder, result)); err != nil { // a report replaces an earlier one
		t.Fatal(err)
	}
	const answer = "no overlap was found for allowance 80ms or 250ms. The margin crosses zero at about 3"
	for file, want := range map[string]string{"index.html": ">margin 0<", "sweep.json": answer, "sweep.csv": "false,export: -1"} {
		if text, _ := os.ReadFile(filepath.Join(folder, file)); !strings.Contains(string(text), want) {
			t.Errorf("%s lacks %q", file, want)
		}
	}
}

// A pause brings each lease to its deadline, but also excuses the work that outlasts it.
func TestSweepOfPausesGivesNoAllClear(t *testing.T) {
	simtest.RequireMachines(t)
	result, err := tune.Experiment{
		Axes: []tune.Dimension{tune.Pauses(10 * time.Second), tune.TTLs(10 * time.Second), tune.Servers(1)},
		Workload: func(p *sim.Process, _ tune.Setting) {
			rdb := simredis.Client(p, "A")
			Hold(p.Context(), rdb, p.Name(), 0, func(ctx context.Context) {
				leave := p.Critical("export")
				clock.Sleep(ctx, p.Clock(), 5*time.Second)
				leave()
				rdb.Eval(ctx, `if redis.call("GET", KEYS[1]) == ARGV[1] then redis.call("DEL", KEYS[1]) end`, []string{"lock"}, p.Name())
			})
		},
		Options: []sim.Option{simtest.InBubble(t), simtest.LockKeys("lock")},
		Runs:    40,
	}.Run(t.Context())
	if err != nil || result.Cells[0].Status != grid.ShowsNothing {
		t.Error(err, result)
	}
}
