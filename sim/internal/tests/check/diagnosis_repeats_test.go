package check_test

import (
	"testing"
	"time"

	"driftlock/internal/testkit/machines"
	"driftlock/sim"
	"driftlock/sim/internal/advise"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/search"
	"driftlock/sim/scenario"
)

// This file tests that a diagnosis repeats no work, and that its report loses nothing by that.

func TestSearchForCalmRunEndsOnlyIfRunsRepeat(t *testing.T) {
	machines.Exclude(t) // there the seed also orders the goroutines, so that runs differ although the code draws nothing
	t.Parallel()
	const lucky = 60 // the first seed whose run fails without a fault
	for draws, wantTried := range map[bool]int{false: 21, true: lucky + 1} {
		runs := 0
		j := newJudge(t, first(func(p *sim.Process) {
			if draws {
				p.Sleep(time.Duration(p.Rand("wait", int64(time.Second))))
				stays(time.Millisecond)(p)
			}
			if runs == 0 || runs > lucky {
				p.Fatalf("unlucky")
			}
		}))
		o := j.Try(service(), judge.How{})
		alike := advise.New(j).FirstAlike(t.Context(), o, judge.Aimed, func(yield func(scenario.Scenario) bool) {
			for sc := service(); ; sc.Seed++ {
				if runs++; !yield(sc) {
					return
				}
			}
		})
		if alike.Tried != wantTried || (alike.Found != nil) != draws {
			t.Errorf("code that draws: %v; %d runs, want %d; found a failure: %v", draws, alike.Tried, wantTried, alike.Found != nil)
		}
	}
}

func TestDiagnosisMeasuresOnlyAnUnknownMargin(t *testing.T) {
	thorough(t)
	sc := service()
	sc.Clients[1].Start = 10*second + second/10
	runsAfterMeasuring := func(measured lease) (runs int) {
		work := measured.work
		j := watched(newJudge(t, func(p *sim.Process) { work(p) }), func(sim.Scenario) { runs++ })
		s := search.New(j, space.Space(sim.Service()), search.Config{})
		if o := s.Measure(func() bool { return true }); o != nil {
			t.Fatal(o.Label())
		}
		work, runs = lease{allowance: -500 * time.Millisecond}.work, 0
		diagnose(t, s, j.Try(sc, judge.How{})).fails(t, `Try: stop the work at least 6\d\dms earlier`)
		return runs
	}
	known := runsAfterMeasuring(lease{allowance: -500 * time.Millisecond})
	ofOtherWork := runsAfterMeasuring(lease{allowance: -100 * time.Millisecond, name: "-other"})
	if known >= ofOtherWork {
		t.Errorf("%d runs with a known margin, and %d with that of other work", known, ofOtherWork)
	}
}

// The overlap after the grant ends the search's measurement, but the renewal lacks 400 ms more.
func TestAdviceCoversARenewalThatTheSearchHasSkipped(t *testing.T) {
	thorough(t)
	l := lease{allowance: -400 * time.Millisecond, moreForGrant: 400 * time.Millisecond, renewals: 1}
	check(t, sim.Service(), 0, l.work).fails(t, `at least 5\d\dms earlier`)
}
