package check_test

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/internal/advise"
	"driftlock/sim/internal/findcause"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/report"
	"driftlock/sim/scenario"
	"driftlock/sim/simredis"
)

const withoutTimeline = "no time is left to analyze"

func increment(p *sim.Process, times int) {
	client := simredis.Client(p, "A")
	for range times {
		client.Incr(p.Context(), "n")
	}
}

func TestInterruptedLongRunGetsNoTimeline(t *testing.T) {
	var isLong atomic.Bool
	j := newJudge(t, func(p *sim.Process) {
		increment(p, 6000)
		isLong.Store(true)
		for p.Sleep(time.Microsecond) == nil {
		}
	})
	// If the interrupt lasted, the watchdog would abandon the run on a busy computer before it has ended in order.
	j.Watch.IsInterrupted = func() bool { return isLong.Swap(false) }
	text := report.Of(j.Try(scenario.Plain(1, 1), judge.How{}), "here", nil)
	if !strings.Contains(text, "raise -timeout") || !strings.Contains(text, withoutTimeline) {
		t.Error(text)
	}
}

func TestFailureWithInterruptedRerunGetsOnlyAShortTimeline(t *testing.T) {
	keep := func(_ advise.Diagnoser, o *outcome.Outcome) (sim.Scenario, *findcause.Explanation) {
		return o.Scenario, nil
	}
	for calls, want := range map[int]string{10: "then the check failed", 6000: withoutTimeline} {
		j := newJudge(t, func(p *sim.Process) {
			increment(p, calls)
			p.Fatalf("wrong")
		})
		o := j.Try(scenario.Plain(1, 1), judge.How{})
		if text := report.Of(o, "here", nil); strings.Contains(text, withoutTimeline) {
			t.Errorf("%d calls, before the interrupt: %s", calls, text)
		}
		j.Watch.IsInterrupted = func() bool { return true }
		text := report.Of(advise.New(j).Confirm(o).Diagnose(keep).Outcome, "here", nil)
		if !strings.Contains(strings.Join(strings.Fields(text), " "), want) {
			t.Errorf("%d calls: want %q in %s", calls, want, text)
		}
		if o.IsUrgent || o.Scenario.FailedCheck != "" {
			t.Errorf("%d calls: the diagnosis has written into the outcome that it was given", calls)
		}
	}
}
