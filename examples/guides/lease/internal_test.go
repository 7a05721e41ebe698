package lease

import (
	"context"
	"errors"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit/example"
	"driftlock/sim"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
	"driftlock/sim/tune"
	"driftlock/sim/tune/grid"
)

func TestSweepIsTheArithmetic(t *testing.T) {
	result := sweep(t)
	for _, c := range result.Cells {
		drift, trust := c.At["drift"].Number, 10-c.At["allowance"].Number
		want := 10/(1+drift) - trust/(1-drift)
		if math.Abs(time.Duration(*c.WorstMargin).Seconds()-want) > 0.003 || (c.Status == grid.Held) != (want > 0) {
			t.Errorf("%v: want %.4f s, got %v, %s", c.At, want, c.WorstMargin, c.Status)
		}
	}
	folder := t.TempDir()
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

func TestReportOfExport(t *testing.T) {
	example.Run(t, TestExport).Fails("two-holders", "stop the work at least 8.ms earlier")
}
