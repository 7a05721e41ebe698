package simtest

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"driftlock/internal/harness/aim"
	"driftlock/internal/harness/checkjob"
	"driftlock/internal/harness/judge"
	"driftlock/internal/job"
	"driftlock/sim"
)

func TestLongSearchShowsItsProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lines []string
		p := newProgress(t, &judge.Coverage{}, false)
		p.print = func(line string) { lines = append(lines, line) }
		for range 15 {
			time.Sleep(time.Second)
			p.covered.Runs++
			p.beforeRun(sim.Scenario{})
		}
		p.found("two-holders in scenario 16\nand more")
		p.beforeRun(sim.Scenario{})
		if want := []string{
			"still searching after 10s: 0 aimed runs and 10 random scenarios have passed",
			"still searching after 15s: shrinking and explaining: two-holders in scenario 16",
		}; !slices.Equal(lines, want) {
			t.Errorf("it prints %q, want %q", lines, want)
		}
	})
}

func TestAimingLeavesTimeForScenarios(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := budget{began: time.Now(), count: defaultCount, deadline: time.Now().Add(500 * time.Second)}
		runs := 0
		for ; b.mayAim(runs); runs++ {
			time.Sleep(time.Second)
		}
		if left := time.Until(b.deadline); left < 199*time.Second || left > 201*time.Second {
			t.Errorf("after %d runs of a second, %v are left for %d scenarios", runs, left, fewest)
		}
	})
}

// The search began 20 minutes ago, and -timeout has left it 19 of its hour.
func TestTimeoutThatCutsTheBudgetIsReported(t *testing.T) {
	c := newCheck(t, sim.Service().Clients(2, 2), func(p *sim.Process) { p.Sleep(time.Second) }, nil)
	defer c.judge.Close()
	how := searchFlags{time: time.Hour, shard: job.Shard{Index: 1, Of: 2}, records: t.TempDir()}
	s := c.newSearcher(how, 1)
	if cut := s.budget.cutFrom(2 * time.Hour); cut != 0 {
		t.Errorf("a search that ends before its time has lost %v", cut)
	}
	began := time.Now().Add(-20 * time.Minute)
	s.budget = budget{began: began, deadline: began.Add(20 * time.Minute)}.within(how.time)
	s.run()
	record, err := job.Load[checkjob.Plan, checkjob.Result](recordOf(how.records, s.Plan, how.shard))
	if err != nil {
		t.Fatal(err)
	}
	var merged judge.Coverage
	merged.Join(record.Result.Coverage)
	const want = "-timeout has taken up to 41m0s"
	for _, got := range []string{merged.Warnings(), merged.Extent(""), merged.Err("").Error()} {
		if !strings.Contains(got, want) {
			t.Errorf("want %q, got %s", want, got)
		}
	}
}

func TestProgressCountsTheLedger(t *testing.T) {
	var line string
	ledger := &aim.Ledger{Entries: []*aim.Entry{{State: aim.Tried}, {State: aim.Measured}, {State: aim.Skipped}, {}}}
	p := &progress{print: func(text string) { line = text }, covered: &judge.Coverage{Ledger: ledger}, began: time.Now()}
	p.hasWorkers = true
	p.beforeRun(sim.Scenario{})
	if want := "in this process alone, 2 of 3 aimed faults and margins are done"; !strings.Contains(line, want) {
		t.Errorf("it prints %q, want %q", line, want)
	}
}
