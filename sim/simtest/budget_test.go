package simtest

import (
	"strings"
	"testing"
	"time"

	"driftlock/internal/job"
	"driftlock/sim"
	"driftlock/sim/internal/check/coverage"
	"driftlock/sim/internal/check/search"
)

// -timeout leaves the search nothing of its hour.
func TestTimeoutThatCutsTheBudgetIsReported(t *testing.T) {
	c := newCheck(t, sim.Service().Clients(2, 2), func(p *sim.Process) { p.Sleep(time.Second) }, nil)
	defer c.judge.Close()
	how := searchFlags{time: time.Hour, shard: job.Shard{Index: 1, Of: 2}}
	if cut := c.newSearcher(how, c.newStart(how)).budget.TimeCut(); cut != 0 {
		t.Errorf("a search that ends before its time has lost %v", cut)
	}
	s := c.newSearcher(how, start{Seed: 1, Limits: search.TimeLimits{Extra: time.Now()}})
	s.run()
	var merged coverage.Coverage
	merged.Join(s.Result.Coverage)
	const want = "-timeout has taken up to 1h0m"
	for _, got := range []string{merged.Warnings().String(), merged.Extent("")} {
		if !strings.Contains(got, want) {
			t.Errorf("want %q, got %s", want, got)
		}
	}
}
