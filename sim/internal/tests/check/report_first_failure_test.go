package check_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"driftlock/internal/testkit/machines"
	"driftlock/sim"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/search"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
)

// readyAfter has a check that holds from some true time on.
func readyAfter(d time.Duration) sim.Workload {
	return first(func(p *sim.Process) {
		p.Eventually("ready", func() error {
			if p.TrueTime() < d {
				return errors.New("not yet")
			}
			return nil
		})
	})
}

func TestSlowIsNotNever(t *testing.T) {
	t.Parallel()
	slow := readyAfter(20 * time.Minute)
	check(t, sim.Service(), 0, slow).passes(t, `Note: Recovery is slow in \d+ runs: "ready" did not hold after`)
	check(t, sim.Service(), 0, readyAfter(3*time.Hour)).fails(t, "^no-recovery", "55m", "!Prevent")

	limited := check(t, brief, 0, slow)
	limited.fails(t, "^no-recovery", `Prevent: at least Recovery\(32\*time.Minute\)`)
	if s := search.New(newJudge(t, slow), space.Space(sim.Service()), search.Config{}); !s.Judge().Rule(limited.small, judge.AsItIs, judge.How{}).Final.Failed() {
		t.Error("a saved scenario has got a longer calm time")
	}
}

// brief spares a check that fails the runs with a longer recovery period.
var brief = sim.Service().Recovery(time.Minute)

// keeps writes a key once, and expects to find it at the end.
func keeps(p *sim.Process) {
	rdb := simredis.Client(p, "A")
	if rdb.Set(p.Context(), "order", 1, 0).Err() == nil {
		p.Eventually("kept", func() error { return rdb.Get(context.Background(), "order").Err() })
	}
}

func TestSmallerSkewIsNoPrevention(t *testing.T) {
	machines.Need(t)
	tolerates := func(p *sim.Process) {
		first := p.Shared("first", func() any { return time.Now().Round(0).Add(-p.TrueTime()) }).(time.Time)
		if apart := time.Now().Round(0).Add(-p.TrueTime()).Sub(first); apart.Abs() > 5*time.Minute {
			p.Fatalf("the token is not valid yet")
		}
	}
	check(t, sim.Service().Skew(time.Hour), 0, tolerates).fails(t, "With:", `Line: report_first_failure_test.go:\d+`,
		`Try: make the code tolerate wall clocks that differ and step`, "!Skew", "!Prevent")
	check(t, sim.Service().Skew(5*time.Minute), 50, tolerates, simtest.Control(false)).passes(t, "wall clocks up to 5m apart")
}

func TestAccept(t *testing.T) {
	thorough(t)
	known := simtest.Accept("kept", "without keys")
	check(t, brief, 60, keeps, known).passes(t, `Accepted: Accept\("kept", "without keys"\) occurred in \d+ runs`)
	check(t, brief, 200, keeps, simtest.Accept("kept", "was paused")).fails(t, "^no-recovery")
	check(t, brief, 200, keeps, simtest.Accept("two-holders")).fails(t, "^no-recovery")
	check(t, sim.Service().Durable(), 20, keeps, known).passes(t, `Note: The failure of Accept\("kept", "without keys"\) did not occur`)

	twoBugs := func(p *sim.Process) {
		readyAfter(3 * time.Hour)(p)
		stays(time.Second)(p)
	}
	check(t, brief, 0, twoBugs, simtest.Accept("two-holders")).fails(t, "^no-recovery")
}

func TestChecksReadRedis(t *testing.T) {
	t.Parallel()
	read := map[string]int{}
	check(t, sim.Service().Durable(), 30, func(p *sim.Process) {
		rdb := simredis.Client(p, "A")
		get := func(where string) error {
			read[where]++
			return rdb.Get(context.Background(), "order").Err()
		}
		if rdb.Set(p.Context(), "order", 1, 0).Err() != nil {
			return
		}
		p.Eventually("kept", func() error { return get("check") })
		p.Cleanup(func() {
			if err := get("clean-up"); err != nil {
				p.Fatalf("%v", err)
			}
		})
	}).passes(t, "!gave no result")
	if read["check"] == 0 || read["clean-up"] == 0 {
		t.Errorf("reads: %v", read)
	}
}

func TestCheckThatWaitsSilencesNoOther(t *testing.T) {
	t.Parallel()
	waits := func(p *sim.Process) { p.Eventually("waits", func() error { return p.Sleep(time.Hour) }) }
	check(t, brief, 0, func(p *sim.Process) { waits(p); readyAfter(time.Hour)(p) }).fails(t, "^no-recovery", `"ready"`)
}

func TestTimersThatNeverFired(t *testing.T) {
	t.Parallel()
	nightly := func(p *sim.Process) { p.Sleep(6 * time.Hour) }
	check(t, sim.Service().TTL(10*time.Second), 0, nightly).isRejected(t,
		`the timer of 6h at report_first_failure_test.go:\d+, which never fired: Length\(3[67]0\*time.Minute\)`, `!\block`)
	check(t, sim.Service().Length(370*time.Minute), 0, nightly).isRejected(t, "!never fired")
}

func TestDroppedClassIsNamed(t *testing.T) {
	t.Parallel()
	check(t, sim.Service().With("alias"), 20, count, simtest.Control(false)).isRejected(t, `With\("alias"\) has had no effect`)
}

func TestOneReportForEveryFailure(t *testing.T) {
	thorough(t)
	afterError := func(then sim.Workload) sim.Workload {
		return func(p *sim.Process) {
			if simredis.Client(p, "A").Incr(p.Context(), "k").Err() != nil {
				then(p)
			}
		}
	}
	for headline, w := range map[string]sim.Workload{
		"failed here":           func(p *sim.Process) { p.Fatalf("no") },
		"panicked here":         func(*sim.Process) { panic(fmt.Errorf("no")) },
		"did not reach its end": func(*sim.Process) { <-make(chan struct{}) },
	} {
		t.Run(headline, func(t *testing.T) {
			check(t, sim.Service(), 0, afterError(w)).fails(t, headline, "With: ", `Line: report_first_failure_test.go:\d+`, "Cause: .*(INCR|could not reach A)")
		})
	}
}

func TestSavedFailureRecursInANewProcess(t *testing.T) {
	t.Parallel()
	isSetUp := false
	j := newJudge(t, first(func(p *sim.Process) {
		if isSetUp {
			p.Fatalf("as in the search")
		}
		isSetUp = true
	}))
	sc := service()
	if sc.SavedBy = 1; !j.Rule(sc, judge.AsItIs, judge.How{}).Final.Failed() {
		t.Error("the failure does not recur")
	}
}

func TestPreventDoesNotAdviseClocksThatNobodyHas(t *testing.T) {
	machines.Need(t)
	check(t, sim.Service().Skew(time.Second), 0, func(p *sim.Process) {
		before := time.Now().UnixNano()
		for p.Context().Err() == nil {
			p.Sleep(time.Second)
			if now := time.Now().UnixNano(); now-before < int64(time.Second) {
				p.Fatalf("the clock went back")
			} else {
				before = now
			}
		}
	}).fails(t, "Try: make the code tolerate wall clocks", "!Skew", "!Prevent")
}
