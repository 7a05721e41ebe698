package simtest

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"driftlock/internal/harness/judge"
	"driftlock/internal/job"
	"driftlock/sim"
)

func TestAimingLeavesTimeForScenarios(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := budget{began: time.Now(), count: defaultCount}
		b.Deadline = time.Now().Add(500 * time.Second)
		runs := 0
		for ; b.stopAiming(runs, 0, false) == goOn; runs++ {
			time.Sleep(time.Second)
		}
		if left := time.Until(b.Deadline); left < 199*time.Second || left > 201*time.Second {
			t.Errorf("after %d runs of a second, %v are left for %d scenarios", runs, left, fewest)
		}
	})
}

func TestWhatEndsASearch(t *testing.T) {
	const minute = time.Minute
	for _, c := range []struct {
		name                   string
		timeout, given, passed time.Duration
		drawn, work            int
		margin, aim, draw      stopReason
		cut                    time.Duration
	}{
		{name: "a slow computer", passed: 1000 * minute, drawn: 500},
		{name: "much work", drawn: 100, work: 11, aim: sizeReached, draw: sizeReached},
		{name: "much work in few scenarios", drawn: 99, work: 11, aim: sizeReached},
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
			b := budget{began: time.Now(), count: defaultCount, least: fewest, work: 10, aimWork: 10}
			b.timeLimits = newLimits(b.began, timeout, c.given, 0)
			time.Sleep(c.passed)
			got := []stopReason{b.stopAiming(1, c.work, true), b.stopAiming(1, c.work, false), b.stopDrawing(c.drawn, c.work, false)}
			if !slices.Equal(got, []stopReason{c.margin, c.aim, c.draw}) || b.cutFrom(c.given) != c.cut {
				t.Errorf("%s: got %v, and a cut of %v", c.name, got, b.cutFrom(c.given))
			}
		})
	}
}

// The search began 20 minutes ago, and -timeout has left it 19 of its hour.
func TestTimeoutThatCutsTheBudgetIsReported(t *testing.T) {
	c := newCheck(t, sim.Service().Clients(2, 2), func(p *sim.Process) { p.Sleep(time.Second) }, nil)
	defer c.judge.Close()
	s := c.newSearcher(searchFlags{time: time.Hour, shard: job.Shard{Index: 1, Of: 2}}, 1)
	if cut := s.budget.cutFrom(2 * time.Hour); cut != 0 {
		t.Errorf("a search that ends before its time has lost %v", cut)
	}
	s.budget.began = time.Now().Add(-20 * time.Minute)
	s.budget.timeLimits = timeLimits{Extra: s.budget.began.Add(19 * time.Minute)}
	s.run()
	var merged judge.Coverage
	merged.Join(s.Result.Coverage)
	const want = "-timeout has taken up to 41m0s"
	for _, got := range []string{merged.Warnings().String(), merged.Extent("")} {
		if !strings.Contains(got, want) {
			t.Errorf("want %q, got %s", want, got)
		}
	}
}
