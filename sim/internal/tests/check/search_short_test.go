package check_test

import (
	"context"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/job"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/run/config"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/internal/search"
	"driftlock/sim/simtest"
)

// loopingWorker makes so many calls that a short search ends before it has aimed a fault at each.
func loopingWorker(p *sim.Process) {
	lock := p.Lock()
	for p.Sleep(3*time.Second) == nil {
		redlock.Do(p.Context(), lock, "job", 5*time.Second, func(ctx context.Context, _ redlock.Token) error {
			defer p.Critical("work")()
			return clock.Sleep(ctx, p.Clock(), 7*time.Second)
		})
	}
}

// searchShortly makes the search of "go test -short", which must pass.
func searchShortly(t *testing.T, shard job.Shard, options ...sim.Option) *search.Search {
	config := search.Config{Shard: shard, Seed: 1, IsShort: true}
	w := &wholeSearch{Search: search.New(newJudge(t, loopingWorker, options...), space.Space(sim.Service()), config)}
	w.run(t, search.BudgetOptions{IsFull: true, IsShort: true})
	if w.foundIn != "" {
		t.Fatal("a failure", w.foundIn)
	}
	if len(w.Coverage.Plan.Where(func(e *searchplan.Entry) bool { return e.Reason == searchplan.BeyondSize })) == 0 {
		t.Fatalf("the search has not reached its size:\n%s", summary(w.Search))
	}
	return w.Search
}

func TestShortSearchMeasuresTheMargin(t *testing.T) {
	thorough(t)
	for _, shards := range [][]job.Shard{{job.Whole}, {{Index: 1, Of: 2}, {Index: 2, Of: 2}}} {
		isMeasured := false
		for _, shard := range shards {
			s := searchShortly(t, shard)
			isMeasured = isMeasured || s.Coverage.Plan.Least(searchplan.Measured) != nil
			for _, w := range s.Coverage.Warnings() {
				if w.Fails() {
					t.Errorf("shard %v would fail: %s", shard, w.Text)
				}
			}
		}
		if !isMeasured {
			t.Errorf("none of %d shards has measured the margin", len(shards))
		}
	}
}

func TestShortSearchOfASuiteLeavesTheMargin(t *testing.T) {
	thorough(t)
	s := searchShortly(t, job.Whole, world.WithRules(func(c *config.Config) { c.Suite.IsSet = true }))
	if s.Coverage.Plan.Least(searchplan.Measured) != nil {
		t.Errorf("each property of a suite would measure the margin again:\n%s", summary(s))
	}
}

func TestShortSearchGoesOnForWhatItHasNotSeen(t *testing.T) {
	thorough(t)
	const shards = 10
	j := newJudge(t, loopingWorker, simtest.Sometimes("a rare event"))
	w := &wholeSearch{Search: search.New(j, space.Space(sim.Service()), search.Config{Shard: job.Shard{Index: 1, Of: shards}, IsShort: true})}
	w.run(t, search.BudgetOptions{IsFull: true, IsShort: true})
	left := w.Coverage.Plan.Where(func(e *searchplan.Entry) bool { return e.Reason == searchplan.BeyondSize })
	if len(left) > 0 || w.Coverage.Runs < 100/shards {
		t.Errorf("the search has left out %d faults, and ended after %d random scenarios", len(left), w.Coverage.Runs)
	}
}
