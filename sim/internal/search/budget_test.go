package search

import (
	"math"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"driftlock/internal/job"
	"driftlock/sim/internal/coverage"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/report/progress"
)

func TestAimingLeavesTimeForScenarios(t *testing.T) {
	for allowsCut, want := range map[bool]time.Duration{true: 200 * time.Second, false: 0} {
		synctest.Test(t, func(t *testing.T) {
			b := Budget{began: time.Now(), count: defaultCount, allowsCut: allowsCut}
			b.Deadline = time.Now().Add(500 * time.Second)
			runs := 0
			for ; b.stopAiming(runs, 0, false) == notYet; runs++ {
				time.Sleep(time.Second)
			}
			if left := time.Until(b.Deadline); (left - want).Abs() > time.Second {
				t.Errorf("after %d runs of a second, %v are left for %d scenarios, want %v", runs, left, fewest, want)
			}
		})
	}
}

func TestWhatEndsASearch(t *testing.T) {
	const minute = time.Minute
	for _, c := range []struct {
		name                   string
		timeout, given, passed time.Duration
		drawn, cost            int
		margin, aim, draw      stopReason
		cut                    time.Duration
	}{
		{name: "a slow computer", passed: 1000 * minute, drawn: 500},
		{name: "much cost", drawn: 100, cost: 11, aim: sizeReached, draw: sizeReached},
		{name: "much cost in few scenarios", drawn: 99, cost: 11, aim: sizeReached},
		{name: "a short budget", given: minute, passed: 2 * minute, drawn: 20, aim: budgetOver, draw: budgetOver},
		{name: "a short budget and few scenarios", given: minute, passed: 2 * minute, drawn: 19, aim: budgetOver},
		{name: "a budget that fits", timeout: 10 * minute, given: 9 * minute, passed: 8 * minute, drawn: 500},
		{name: "one that does not", timeout: 10 * minute, given: 10 * minute, passed: 9 * minute, drawn: 99, cut: 5 * minute},
		{name: "its share of the timeout", timeout: 10 * minute, passed: minute, drawn: 100, draw: deadlineNear},
		{name: "the timeout", timeout: minute, passed: 2 * minute, margin: deadlineNear, aim: deadlineNear, draw: deadlineNear},
	} {
		synctest.Test(t, func(t *testing.T) {
			var timeout time.Time
			if c.timeout > 0 {
				timeout = time.Now().Add(c.timeout)
			}
			b := Budget{began: time.Now(), given: c.given, count: defaultCount, least: fewest, cost: 10, aimCost: 10}
			b.TimeLimits = newLimits(b.began, timeout, c.given, 0)
			time.Sleep(c.passed)
			got := []stopReason{b.stopAiming(1, c.cost, true), b.stopAiming(1, c.cost, false), b.stopDrawing(c.drawn, c.cost, false)}
			if !slices.Equal(got, []stopReason{c.margin, c.aim, c.draw}) || b.TimeCut() != c.cut {
				t.Errorf("%s: got %v, and a cut of %v", c.name, got, b.TimeCut())
			}
		})
	}
}

func TestProgressNamesItsStage(t *testing.T) {
	r := &phases{Search: new(Search), budget: Budget{least: 100, early: 20}}
	r.Coverage = coverage.Coverage{Aimed: 20, Plan: &searchplan.Plan{Entries: []*searchplan.Entry{
		{State: searchplan.Tried}, {State: searchplan.Skipped}, {}, {}, {Subject: searchplan.Work, State: searchplan.Measured}, {Subject: searchplan.Work},
	}}}
	got := []progress.Stage{r.stage(), r.MarginStage()}
	r.isPreviewing, r.previewed = true, 3
	got = append(got, r.stage())
	r.drawn, r.Coverage.Runs, r.judge = 30, 29, judge.New(judge.Case{})
	defer r.judge.Close()
	got = append(got, r.stage())
	want := []progress.Stage{
		{Text: "aimed faults, 1 of 3 done after 20 runs"},
		{Text: "drift margins, 1 of 2 done after 20 runs"},
		{Text: "the first random scenarios, 3 of 20 done; drift margins come next"},
		{Text: "random scenarios, 29 passed after 20 aimed runs", RunsLeft: 70, RunsDone: 50},
	}
	if !slices.Equal(got, want) {
		t.Errorf("the stages are\n%+v, want\n%+v", got, want)
	}
}

func TestCostlyCodeGetsItsFewestScenarios(t *testing.T) {
	for options, want := range map[BudgetOptions]int{{}: 20, {IsFull: true}: 100, {IsFull: true, IsShort: true}: 20} {
		drawn := 0
		for NewBudget(options).stopDrawing(drawn, math.MaxInt, false) == notYet {
			drawn++
		}
		if drawn != want {
			t.Errorf("%+v: %d scenarios, want %d", options, drawn, want)
		}
	}
}

func TestShardsShareTheCost(t *testing.T) {
	const costOfRun = 1000
	drawnBy := func(shard job.Shard) (n int) {
		for b := NewBudget(BudgetOptions{IsFull: true}).shareOf(shard); b.stopDrawing(n, n*costOfRun, false) == notYet; {
			n++
		}
		return n
	}
	if whole, half := drawnBy(job.Whole), drawnBy(job.Shard{Index: 2, Of: 2}); 10*half > 6*whole || 2*half < whole {
		t.Errorf("one of two shards draws %d scenarios, and the whole search %d", half, whole)
	}
}
