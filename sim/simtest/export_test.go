package simtest

import (
	"testing"

	"driftlock/internal/job"
	"driftlock/sim"
	"driftlock/sim/internal/check/coverage"
	"driftlock/sim/internal/check/diagnosis"
	"driftlock/sim/internal/check/judge"
	"driftlock/sim/internal/check/search"
	"driftlock/sim/internal/outcome"
)

// All tests that use a client of go-redis are in package simtest_test, because each package that does takes seconds
// longer to compile. These are the internals that they need.

var (
	FileOf         = fileOf
	Keep           = keep
	SlowPassAdvice = slowPassAdvice
)

// NewJudge returns the judge that Check would use.
func NewJudge(t *testing.T, w sim.Workload, opts ...sim.Option) judge.Judge {
	j := newReporter(t, w, opts).judge
	t.Cleanup(j.Close)
	return j
}

// Diagnose shrinks and explains a failure as Check does.
func Diagnose(t *testing.T, s *search.Search, o *outcome.Outcome) diagnosis.Diagnosis {
	c := check{reporter{t: t, invoked: invocationOf(t)}, s, sim.Space{}, t.Context()}
	return diagnosis.OfSearch(s).Confirm(o).Diagnose(c.shrinkHere)
}

// CoverageOf searches as Check does if it is asked for count scenarios.
func CoverageOf(t *testing.T, count int, sp sim.Space, w sim.Workload, opts ...sim.Option) *coverage.Coverage {
	c := newCheck(t, sp, w, opts)
	defer c.judge.Close()
	s := c.newSearcher(searchFlags{shard: job.Whole}, start{Seed: 1})
	s.budget = search.NewBudget(search.Wish{Count: count, HasCount: true})
	s.searchShare()
	return s.Result.Coverage
}
