package check_test

import (
	"slices"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit/machines"
	"driftlock/sim"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/search"
	"driftlock/sim/internal/tests/searchtest"
	"driftlock/sim/scenario"
	"driftlock/sim/simredis"

	"github.com/jonboulle/clockwork"
)

// The code times one of its waits on the wall clock, and only a step back during that wait gives a negative duration.
func TestStepBackDuringEachWait(t *testing.T) {
	onMachines(t)
	sleep := func(d time.Duration) sim.Workload { return func(*sim.Process) { time.Sleep(d) } }
	waits := []sim.Workload{
		sleep(time.Second),
		func(p *sim.Process) { simredis.Client(p, "A").Get(p.Context(), "k") },
		sleep(30 * time.Millisecond),
		sleep(20 * time.Millisecond),
		func(p *sim.Process) { simredis.Client(p, "A").Incr(p.Context(), "n") },
		sleep(time.Second),
	}
	for timed := range waits {
		s := newSearch(t, sim.Service(), func(p *sim.Process) {
			for i, wait := range waits {
				began := time.Now().UnixNano()
				wait(p)
				if i == timed && time.Now().UnixNano() < began {
					p.Fatalf("a negative duration")
				}
			}
		})
		runs := 0
		if o := searchtest.AimWhile(s, func() bool { runs++; return runs < 100 }); o == nil || s.Coverage.Aimed > 25 {
			t.Errorf("wait %d: the failure is %v after %d runs", timed, o, s.Coverage.Aimed)
		}
	}
}

// wallWaits has each way in which code can wait on its wall clock.
var wallWaits = []sim.Workload{
	func(p *sim.Process) { p.WallClock().Sleep(time.Second) },
	func(p *sim.Process) { simredis.Client(p, "A").Get(p.Context(), "k") },
	func(p *sim.Process) { <-p.WallClock().After(70 * time.Millisecond) },
	func(p *sim.Process) {
		ticker := p.WallClock().NewTicker(300 * time.Millisecond)
		defer ticker.Stop()
		<-ticker.Chan()
	},
	func(p *sim.Process) {
		done := make(chan struct{})
		p.WallClock().AfterFunc(3*time.Second, func() { close(done) })
		<-done
	},
	func(p *sim.Process) { <-p.Clock().After(20 * time.Millisecond) },
}

// timesWait goes through wallWaits, and fails if one of them seems to take a duration that isWrong.
func timesWait(timed int, isWrong func(time.Duration) bool) sim.Workload {
	return func(p *sim.Process) {
		for i, wait := range wallWaits {
			began := p.WallClock().Now().UTC()
			wait(p)
			if took := p.WallClock().Since(began); i == timed && isWrong(took) {
				p.Fatalf("the wait took %v", took)
			}
		}
	}
}

func isNegative(d time.Duration) bool { return d < 0 }
func isTimeout(d time.Duration) bool  { return d > 20*time.Second }

// aimClockSteps makes the aimed search until its first run with another fault than a clock step, or its failure.
func aimClockSteps(t *testing.T, sp sim.Space, w sim.Workload) *outcome.Outcome {
	isOver := false
	j := watched(newJudge(t, w), func(sc sim.Scenario) {
		isOver = isOver || len(sc.Aimed) > 0 && sc.Aimed[0].Kind != fault.Silence // the first silence comes before the steps
	})
	return searchtest.AimWhile(search.New(j, space.Space(sp), search.Config{}), func() bool { return !isOver })
}

func TestStepsBothWaysDuringEachKindOfWait(t *testing.T) {
	machines.Thorough(t)
	t.Parallel()
	for timed := range wallWaits {
		for way, isWrong := range map[string]func(time.Duration) bool{"back": isNegative, "ahead": isTimeout} {
			o := aimClockSteps(t, sim.Service(), timesWait(timed, isWrong))
			isStep := func(f scenario.Fault) bool { return f.Kind == fault.Step }
			if o == nil || !slices.ContainsFunc(o.Scenario.Faults, isStep) {
				t.Errorf("no step %s has hit wait %d", way, timed)
			}
		}
	}
}

func TestAimedStepsStayInTheSpace(t *testing.T) {
	t.Parallel()
	const ticker = 3
	isWrong := func(d time.Duration) bool { return d.Abs() > 20*time.Second }
	for name, sp := range map[string]sim.Space{
		"Without": sim.Service().Without("step"),
		"Calm":    sim.Service().Calm(),
		"Skew":    sim.Service().Skew(5 * time.Second),
	} {
		if o := aimClockSteps(t, sp, timesWait(ticker, isWrong)); o != nil {
			t.Errorf("%s: a run with %v has failed", name, o.Scenario.Faults)
		}
	}
	if o := aimClockSteps(t, sim.Service().Drift(2*clock.Percent), timesWait(ticker, isTimeout)); o == nil {
		t.Error("a large Drift has ruled out the steps ahead, although the random scenarios have some")
	}
}

// Both workloads make the same random runs, whose cost ends the search. Only one of them gets steps ahead and at timers.
func TestAimedStepsTakeNoRandomScenarios(t *testing.T) {
	machines.Exclude(t)
	thorough(t)
	run := func(clockOf func(*sim.Process) clockwork.Clock) (aimed, random int) {
		s := newSearch(t, sim.Service(), func(p *sim.Process) {
			ticker := clockOf(p).NewTicker(700 * time.Millisecond)
			defer ticker.Stop()
			for i := 0; p.Sleep(100*time.Millisecond<<(i%4)) == nil; i++ {
			}
		})
		for found, err := range s.Failures(t.Context(), search.NewBudget(search.BudgetOptions{IsFull: true})) {
			t.Fatalf("the search has failed %s: %v", found.Where, err)
		}
		return s.Coverage.Aimed, s.Coverage.Runs
	}
	aimedBefore, randomBefore := run((*sim.Process).Clock)
	aimed, random := run((*sim.Process).WallClock)
	if aimed <= aimedBefore || random < randomBefore || random >= 1000 {
		t.Errorf("%d aimed runs and %d random ones with the wall clock, and %d and %d without", aimed, random, aimedBefore, randomBefore)
	}
}
