package check_test

import (
	"sync/atomic"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/report"
	"driftlock/sim/internal/search"
	"driftlock/sim/scenario"
	"driftlock/sim/simredis"
)

func TestBusyLoopIsNamedAfterItsFirstRun(t *testing.T) {
	onMachines(t)
	asks := func(backoff time.Duration) sim.Workload {
		return func(p *sim.Process) {
			for range 2100 {
				simredis.Client(p, "A").Get(p.Context(), "k")
				p.Sleep(backoff)
			}
		}
	}
	const at = `c1 is in a busy loop at judge_busy_loops_test.go:\d+, which `
	for want, work := range map[string]sim.Workload{
		"^$":                               asks(10 * time.Millisecond),
		at + `sent GET \d+ times a second`: asks(0),
		at + "woke 1000000 times a second": func(*sim.Process) {
			for range 110_000 {
				time.Sleep(time.Microsecond)
			}
		},
		at + `polled \d+ times while no time passed`: func(*sim.Process) {
			for began := time.Now(); time.Since(began) < time.Millisecond; {
			}
		},
	} {
		var said result
		j := newJudge(t, first(work))
		j.Watch.OnBusyLoop = func(text string) { said.text = text }
		said.failed = j.Try(service(), judge.How{}).Failed()
		said.hasNoFailedRun(t, want)
	}
}

func TestRunThatRealTimeEndsIsStillChecked(t *testing.T) {
	var overlaps atomic.Bool
	j := newJudge(t, func(p *sim.Process) {
		stays(time.Second)(p)
		overlaps.Store(true)
		for p.Sleep(time.Microsecond) == nil {
		}
	})
	// If the interrupt lasted, the watchdog would abandon the run on a busy computer before it has ended in order.
	j.Watch.IsInterrupted = func() bool { return overlaps.Swap(false) }
	if o := j.Try(service(), judge.How{}); !violates(o, scenario.TwoHolders) {
		t.Error(report.Of(o, "here", nil))
	}
}

func TestKnownSpinIsNotCountedOutAgain(t *testing.T) {
	onMachines(t)
	polls := 0
	s := search.New(newJudge(t, first(func(p *sim.Process) {
		if took := readClock(100_000); took > 0 {
			p.Fatalf("a loop that ends by itself took %v", took)
		}
		due := time.Now().Add(time.Millisecond)
		for polls = 0; time.Now().Before(due); {
			polls++
		}
	})), space.Space(sim.Service()), search.Config{})

	if o := s.FaultFree(); o.Failed() || polls == 0 || polls > 100_000 {
		t.Errorf("%d polls, and the failure %v", polls, o.Kind)
	}
}

func readClock(times int) (took time.Duration) {
	began := time.Now()
	for range times {
		took = time.Since(began)
	}
	return took
}
