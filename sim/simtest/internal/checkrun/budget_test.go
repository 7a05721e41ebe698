package checkrun

import (
	"strings"
	"testing"
	"time"

	"driftlock/internal/job"
	"driftlock/sim"
	"driftlock/sim/internal/coverage"
	"driftlock/sim/internal/run/config"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/internal/search"
)

// -timeout leaves the search nothing of its hour.
func TestTimeoutThatCutsTheBudgetIsReported(t *testing.T) {
	c := new(Test).newCheck(t, sim.Service().Clients(2, 2), func(p *sim.Process) { p.Sleep(time.Second) }, nil)
	defer c.Judge.Close()
	how := searchFlags{Time: time.Hour, Shard: job.Shard{Index: 1, Of: 2}}
	if cut := newSearcher(c, how, c.newStart(how)).budget.TimeCut(); cut != 0 {
		t.Errorf("a search that ends before its time has lost %v", cut)
	}
	s := newSearcher(c, how, searchStart{Seed: 1, Limits: search.TimeLimits{Extra: time.Now()}})
	s.run()
	var merged coverage.Coverage
	merged.Join(s.result.Coverage)
	const want = "-timeout has taken up to 1h0m"
	for _, got := range []string{merged.Warnings().String(), merged.Extent("")} {
		if !strings.Contains(got, want) {
			t.Errorf("want %q, got %s", want, got)
		}
	}
}

// Each client locks a key of its own, which only the twentieth scenario can tell from bad luck.
func TestSearchGoesOnWhileUndecided(t *testing.T) {
	ownKey := func(p *sim.Process) {
		if _, err := p.Lock().TryAcquire(p.Context(), "lock:"+p.Name(), 5*time.Second); err == nil {
			p.Resource("ledger").Write(p.Context())
		}
	}
	lockKeys := world.WithRules(func(c *config.Config) { c.LockKeys = []string{"lock:*"} })
	c := new(Test).newCheck(t, sim.Faulty().Nodes(1, 1).Clients(2, 3), ownKey, []sim.Option{lockKeys})
	defer c.Judge.Close()
	s := newSearcher(c, searchFlags{Shard: job.Whole}, searchStart{Seed: 1})
	s.budget = search.NewBudget(search.BudgetOptions{Count: 5, HasCount: true})
	s.searchShare()
	covered := s.result.Coverage
	if err := covered.Err("test"); err == nil || !strings.Contains(err.Error(), "no two clients competed") {
		t.Errorf("after %d scenarios: %v", covered.Runs, err)
	}
}

func TestSlowPassSuggestsParallelWhereItIsAllowed(t *testing.T) {
	for _, isAllowed := range []bool{true, false} {
		if advice := slowPassAdvice(time.Minute, 2, true, isAllowed); strings.Contains(advice, "t.Parallel()") != isAllowed {
			t.Errorf("allowed: %v, and the advice is %s", isAllowed, advice)
		}
	}
}
