package check_test

import (
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/internal/advise"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/report"
	"driftlock/sim/scenario"
	"driftlock/sim/simredis"
)

// explained returns the report of one run, with its causes.
func explained(t *testing.T, sc sim.Scenario, w sim.Workload) result {
	t.Helper()
	j := newJudge(t, w)
	o := j.Try(sc, judge.How{Inspect: true})
	return result{failed: o.Failed(), text: report.Of(o, "here", advise.New(j).Explain(o))}
}

// The flush makes up for the pause. So the scenario passes without the flush, but the failure does not need it.
func TestPreventNamesNoSetterForWhatIsNoCause(t *testing.T) {
	t.Parallel()
	sc := service(
		scenario.Fault{Kind: fault.Flush, On: "A", At: second},
		scenario.Fault{Kind: fault.Pause, On: "c1", At: 2 * second, For: 10 * second},
	)
	sc.Aimed = []scenario.Aimed{{Kind: scenario.LateRequest, On: "c1", Call: "INCR", For: second}}
	explained(t, sc, first(func(p *sim.Process) {
		rdb, ctx := simredis.Client(p, "A"), p.Context()
		rdb.Set(ctx, "k", 1, 0)
		p.Sleep(3 * time.Second)
		flushed, paused := rdb.Exists(ctx, "k").Val() == 0, p.TrueTime() > 10*time.Second
		p.Sleep(20*time.Second - p.TrueTime())
		rdb.Incr(ctx, "n")
		if p.TrueTime() > 21*time.Second-time.Millisecond && (flushed || !paused) {
			p.Fatalf("slow")
		}
	})).fails(t, "Cause: c1's INCR .* late", "!Durable")
}

// The run needs the pause, and both drifts or neither. The code never reads a wall clock.
func TestCauseBlamesNoWallClockIfTheRunFailsWithoutOffsets(t *testing.T) {
	t.Parallel()
	sc := scenario.Plain(3, 0)
	sc.Drift("c1", 2*clock.Percent)
	sc.Drift("c2", clock.Percent)
	sc.Pause("c3", 9*time.Second, 3*time.Second)
	explained(t, sc, func(p *sim.Process) {
		early := sim.Shared(p, "woke early", func() *int { return new(int) })
		if p.Sleep(10 * time.Second); p.TrueTime() < 10*time.Second {
			*early++
		}
		if p.TrueTime() > 11*time.Second {
			p.Assert("one clock is fast", *early == 1, "%d are", *early)
		}
	}).fails(t, "the clock of c1 runs 2 % fast", "!wall clocks")
}

func TestCauseSaysThatDriftHasMovedAWallClock(t *testing.T) {
	onMachines(t)
	sc := service()
	sc.Clients[0].Clock.Rate = (5000 * clock.PPM).Rate()
	elapsed := func(p *sim.Process) time.Duration {
		start := p.Shared("start", func() any { return time.Now().Round(0) }).(time.Time)
		p.Sleep(100 * time.Second)
		return time.Now().Round(0).Sub(start)
	}
	explained(t, sc, func(p *sim.Process) {
		if p.Client() == "c1" {
			p.Sleep(time.Second) // so the start is by the clock of c2
		}
		if elapsed(p)-p.TrueTime() > 300*time.Millisecond {
			p.Fatalf("expired early")
		}
	}).fails(t, `runs 0.5 % fast\. By then that had moved the wall clocks 50\dms apart, which is enough without any drift`)
	explained(t, sc, first(func(p *sim.Process) {
		p.Sleep(100 * time.Second)
		if p.TrueTime() < 99700*time.Millisecond {
			p.Fatalf("woke early")
		}
	})).fails(t, "runs 0.5 % fast", "!wall clocks")
}
