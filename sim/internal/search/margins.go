package search

import (
	"errors"

	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/coverage"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/report"
	"driftlock/sim/tune/grid"
)

// simtest.Margins, the sweeps of margins and the advice of a report need the drift margin without the rest of a search.
// This file runs only that measurement. Take a lease of 10s whose holder stops 250ms early, and clocks that drift by 1 %.
// The result is one margin of 54ms for that work.
//
// A negative margin makes runs fail, so a failed check doesn't end the measurement. But if a run has failed although no
// margin is negative, the code has another bug, and its figures mean little. Each margin is then replaced by a reason:
//
//	the code has failed for another reason than drift, so run simtest.Check for a report: …

// Margins measures the drift margin of each piece of work for as long as goOn says, and makes no other search. It returns an
// error if the code panics, does not end, or marks no work.
func (s *Search) Margins(goOn func() bool) ([]grid.Margin, error) {
	if !s.IsService() || !s.judge.HasWorkload() {
		return nil, errors.New("the drift margin needs a workload, and the space sim.Service()")
	}
	if o := s.Measure(goOn); o != nil {
		return nil, errors.New(report.Of(o, "in the measurement of the drift margin", nil))
	}
	margins := s.Coverage.Margins()
	failure := s.lab.tolerated
	if len(margins) == 0 && failure != nil {
		return nil, errors.New(report.Of(failure, "in a run without faults", nil))
	}
	isInSuite := s.judge.Config().Suite.IsSet
	if len(margins) == 0 && isInSuite {
		return nil, coverage.ErrNoLease
	}
	if len(margins) == 0 {
		return nil, coverage.ErrNoWork
	}
	if least := s.Coverage.Plan.Least(searchplan.Measured, searchplan.Skipped); failure != nil && (least == nil || least.Is >= 0) {
		reason := "the code has failed for another reason than drift" +
			prose.If(!isInSuite, ", so run simtest.Check for a report") + ": " +
			report.Title(failure, "in the measurement")
		for i, m := range margins {
			margins[i] = grid.Margin{Work: m.Work, Reason: reason, Scenario: new(report.ForFile(failure))}
		}
	}
	return margins, nil
}

// Remeasure measures the margins of the same code and inputs in some space, with a search of its own. It returns nil if
// that space has no margins, or if a failure has ended the measurement.
func (s *Search) Remeasure(j judge.Judge, how judge.How, sp space.Space, goOn func() bool) *searchplan.Plan {
	var c Config
	if s.aimed != nil { // the report of a saved failure must not depend on the seed
		c = Config{Seed: s.config.Seed, Sequences: s.config.Sequences}
	}
	c.How = how
	other := New(j, sp, c)
	if !other.IsService() || other.Measure(goOn) != nil {
		return nil
	}
	return other.Coverage.Plan
}
