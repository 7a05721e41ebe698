package leaderelection

import (
	"cmp"
	"flag"
	"slices"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest"
	"driftlock/sim/tune"
)

var reportFolder = flag.String("report", "", "save the sweep in this folder")

// cluster has an API server that keeps its data.
var cluster = sim.Service().Nodes(0, 0).Durable().TTL(leaseDuration)

func TestSweep(t *testing.T) {
	simtest.RequireMachines(t)
	deadlines := []time.Duration{4 * time.Second, 6 * time.Second, 10 * time.Second}
	drifts := []clock.Drift{200 * clock.PPM, 5 * clock.Percent}
	renewDeadline := tune.Vary("RenewDeadline", deadlines...)
	result, err := tune.Experiment{
		Axes:     []tune.Dimension{renewDeadline, tune.Drifts(drifts...)},
		Workload: func(p *sim.Process, s tune.Setting) { candidate(renewDeadline.In(s))(p) },
		Options:  []sim.Option{simtest.InBubble(t), api},
	}.Margins(t.Context(), cluster)
	if err != nil {
		t.Fatal(err)
	}
	t.Log("\n", result)
	for i, cell := range result.Cells {
		leads, drift := 2*deadlines[i%len(deadlines)]+retryPeriod+time.Second, drifts[i/len(deadlines)]
		want := time.Duration(drift.Rate().Reached(int64(leaseDuration)) - (-drift).Rate().Reached(int64(leads)))
		if got := cell.Margins[0]; got.Value == nil || (time.Duration(*got.Value)-want).Abs() > 3*time.Millisecond {
			t.Errorf("%v, want %v", got, want)
		}
	}
	if err := tune.Save(cmp.Or(*reportFolder, t.TempDir()), result); err != nil {
		t.Fatal(err)
	}
}

// Each scenario adds one late reply to the one before. The clocks are exact, and the settings are the defaults.
func TestWhatTakesFromTheMargin(t *testing.T) {
	simtest.RequireMachines(t)
	const ms = clock.Duration(time.Millisecond)
	late := func(call string, from, by clock.Duration) scenario.Aimed {
		return scenario.Aimed{Kind: scenario.LateReply, On: "c1", Call: call, From: from * ms, For: by * ms}
	}
	for _, c := range []struct {
		name     string
		replies  []scenario.Aimed
		cut, gap clock.Duration // in milliseconds
	}{
		{"the arithmetic", nil, 10, 3000},
		{"the leader counts from the reply", []scenario.Aimed{late("PUT", 0, 4900)}, 10, -1900},
		{"a retry writes the same record", []scenario.Aimed{late("PUT", 0, 6000), late("PUT", 4000, 4900)}, 5010, -6900},
		{"a record has whole seconds", []scenario.Aimed{late("POST", 0, 900), late("PUT", 0, 6000), late("PUT", 4000, 4900)}, 5910, -7800},
	} {
		t.Run(c.name, func(t *testing.T) {
			sc, err := scenario.Load("testdata/cut-off.json")
			if err != nil {
				t.Fatal(err)
			}
			sc.Aimed, sc.Network.Cuts[0].At = c.replies, c.cut*ms
			h, err := sim.Run(sc, sim.Do(candidate(10*time.Second)), simtest.InBubble(t), api)
			if err != nil {
				t.Fatal(err)
			}
			first := func(kind sim.EventKind, client int16) int64 {
				return h.All[slices.IndexFunc(h.All, func(e sim.Event) bool { return e.Kind == kind && e.Client == client })].At
			}
			gap := clock.Duration(first(sim.Entered, 1) - first(sim.Left, 0))
			if time.Duration(gap-c.gap*ms).Abs() > 5*time.Millisecond {
				t.Errorf("c2 leads %v after c1 has stopped, want %v", gap, c.gap*ms)
			}
		})
	}
}
