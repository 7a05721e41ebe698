package check_test

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"driftlock/internal/job"
	"driftlock/sim"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/search"
	"driftlock/sim/simtest"

	"github.com/redis/go-redis/v9"
)

// A wholeSearch ends at its first failure.
type wholeSearch struct {
	*search.Search
	ran     map[string]bool // the scenarios that the code has run in, as JSON
	early   int             // the random scenarios that have begun while the aimed search had entries left
	foundIn string          // "": the search has passed
}

func (w *wholeSearch) noteDraw(string) {
	if done, all := w.Coverage.Plan.Progress(); done < all {
		w.early++
	}
}

// run makes the search, and fails t if that ends with an error.
func (w *wholeSearch) run(t *testing.T, wish search.BudgetOptions) {
	t.Helper()
	for found, err := range w.Failures(t.Context(), search.NewBudget(wish)) {
		if err != nil {
			t.Fatal(err)
		}
		w.foundIn = found.Where
		break
	}
}

// searchWhole asks for 24 random scenarios. With a count, -short changes nothing but the order.
func searchWhole(t *testing.T, work sim.Workload, shard job.Shard, isShort bool, options ...sim.Option) *wholeSearch {
	w := &wholeSearch{ran: map[string]bool{}}
	j := watched(newJudge(t, work, options...), func(sc sim.Scenario) { w.ran[string(sc.AppendJSON(nil))] = true })
	w.Search = search.New(j, space.Space(sim.Service()), search.Config{Shard: shard, Seed: 1, OnDraw: w.noteDraw})
	w.run(t, search.BudgetOptions{Count: 24, HasCount: true, IsShort: isShort})
	return w
}

// isSlowNetwork sends a request. Only random scenarios make it take between 20 ms and 500 ms.
func isSlowNetwork(p *sim.Process) bool {
	began := p.TrueTime()
	err := clientWithTimeout(p, 3*time.Second).Get(p.Context(), "settings").Err()
	took := p.TrueTime() - began
	return err == redis.Nil && 20*time.Millisecond < took && took < 500*time.Millisecond
}

func TestEarlyScenariosChangeNoPass(t *testing.T) {
	thorough(t)
	work := func(p *sim.Process) {
		l := lease{allowance: time.Second}
		if isSlowNetwork(p) { // the aimed search would plan a margin for this work if it saw it
			l.name = "-slow"
		}
		l.work(p)
	}
	for _, shard := range []job.Shard{job.Whole, {Index: 1, Of: 4}, {Index: 2, Of: 4}, {Index: 3, Of: 4}, {Index: 4, Of: 4}} {
		got, want := searchWhole(t, work, shard, false), searchWhole(t, work, shard, true)
		if got.foundIn != "" || !maps.Equal(got.ran, want.ran) || summary(got.Search) != summary(want.Search) {
			t.Errorf("shard %v: %d scenarios and\n%s\nwant %d and\n%s", shard, len(got.ran), summary(got.Search), len(want.ran), summary(want.Search))
		}
		if shard == job.Whole && (got.early != 20 || want.early != 0) {
			t.Errorf("%d scenarios came early, and %d with -short", got.early, want.early)
		}
	}
}

func TestEasyBugComesBeforeTheMargins(t *testing.T) {
	thorough(t)
	work := func(p *sim.Process) {
		if start := p.TrueTime(); p.Client() == "c3" && 0 < start && start < leaseTTL { // no aimed fault meets such a client
			p.Fatalf("an easy bug")
		}
		lease{allowance: time.Second}.work(p)
	}
	early, late := searchWhole(t, work, job.Whole, false), searchWhole(t, work, job.Whole, false, simtest.MinMargin(0))
	if early.foundIn != fmt.Sprint("in scenario ", early.early) {
		t.Errorf("the bug was found %q, after %d early scenarios", early.foundIn, early.early)
	}
	if early.Coverage.Plan.Least(searchplan.Measured) != nil || late.early > 0 {
		t.Errorf("the margin came first, or %d scenarios came before a demanded one", late.early)
	}
}
