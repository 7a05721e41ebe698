package search

import (
	"slices"

	"driftlock/sim/internal/check/coverage"
	"driftlock/sim/internal/outcome/target"
)

// previewScenarios runs the first random scenarios before the margins, which can take thousands of runs. A copy of the search
// does that, so only a failure has any effect now. A run that passes is made again when its turn comes. Findings and
// recovery are judged only then, because they depend on all that the aimed search learns.
func (r *phases) previewScenarios() {
	ahead := *r.Search
	ahead.Coverage, ahead.ttls = coverage.Coverage{}, slices.Clip(r.ttls)
	j := r.judge.Preview()
	r.isPreviewing = true
	defer func() { r.isPreviewing = false }()
	isCheap := func() bool { return j.Cost() < defaultCost }
	for r.previewed < r.budget.early && isCheap() && r.lab.Status() == target.Searching {
		n, seed, where := r.scenarioAt(r.previewed)
		r.announce(where)
		o := ahead.judgeSeed(j, seed)
		r.previewed++
		switch {
		case !o.Failed():
			ahead.Coverage.Add(j.Test(), o)
		case o.HasMismatchedTTL(), !r.isNewFailure(r.judge.Adopt(o)):
		case !r.found(o, where, n): // the search ends, so these scenarios get no turn
			r.Coverage.Runs, r.Coverage.Failed = ahead.Coverage.Runs, 1
		}
	}
}
