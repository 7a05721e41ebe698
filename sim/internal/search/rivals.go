package search

import (
	"slices"

	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/search/overrun"
	"driftlock/sim/scenario"
)

// Work that outlasts its key violates nothing unless a rival happens to work at that moment. Say c1's key expires at 10s,
// its last job ends at 10.2s, and c2 first asks for the lock at 15s. That run passes. Package overrun finds those 200ms,
// and this file makes the reruns in which a rival arrives within them. If both clients then work at once, the test fails.
//
// The overruns of the aimed search are queued until it ends. By then the longest are known, and a measurement has had its
// chance to report the overlap together with a margin.

// mostRivalReruns bounds the reruns of each shard, because correct code may outlast its key in every run.
// Shards do not divide it: one rival takes up to six reruns, so a small share would find nothing.
const mostRivalReruns = 40

// noteOverruns queues the overruns of a run, if it has passed and is of the test's space.
func (s *Search) noteOverruns(o *outcome.Outcome) {
	if o.Failed() || o.HasUnaskedSilence || s.Coverage.LacksRivalReruns {
		return
	}
	for _, v := range overrun.Find(o) {
		s.overruns.Add(v)
	}
}

// challengeOverruns makes the reruns for the queued overruns, for as long as goOn says. It returns the first failure, which the
// caller must settle, or nil.
func (s *Search) challengeOverruns(goOn func() bool) (failure *outcome.Outcome) {
	try := func(sc scenario.Scenario) (run *outcome.Outcome) {
		if s.Coverage.RivalReruns >= mostRivalReruns || !goOn() {
			s.Coverage.LacksRivalReruns = true
			return nil
		}
		run, failure = s.tryWithRival(sc)
		return run
	}
	for failure == nil {
		v, ok := s.overruns.Next()
		if !ok {
			break
		}
		if !s.Coverage.MarkedWork.Work[v.Work].HasAcceptedOverlap {
			clients := s.FaultFreeScenario(0, scenario.MaxMachines).Clients
			overrun.Stage{Space: s.space, Clients: clients, Try: try}.Challenge(v)
		}
	}
	return failure
}

// WithRival makes a few reruns for the overruns in one case of a property. It returns the first failure, or nil.
func WithRival(j judge.Judge, sp space.Space, passed judge.Ruling) *outcome.Outcome {
	const most = 4
	s := New(j, sp, Config{})
	for _, o := range append(passed.Variants, passed.Final) {
		s.noteOverruns(o)
	}
	return s.challengeOverruns(func() bool { return s.Coverage.RivalReruns < most })
}

// tryWithRival makes one rerun, and returns either that run or a failure. The rerun is an experiment unless it has an overlap:
// a client that starts so late may fail the workload's other checks although the code is correct.
func (s *Search) tryWithRival(sc scenario.Scenario) (_ *outcome.Outcome, failure *outcome.Outcome) {
	s.Coverage.RivalReruns++
	return s.tryForOverlap(sc)
}

// tryForOverlap is tryWithRival for any rerun, and does not count it.
func (s *Search) tryForOverlap(sc scenario.Scenario) (_ *outcome.Outcome, failure *outcome.Outcome) {
	return s.tryFor(sc, s.failsByOverlap)
}

// tryWorstCase is tryForOverlap for a run of the worst case, which needs no rival if the holder's deadline is known.
func (s *Search) tryWorstCase(sc scenario.Scenario) (_ *outcome.Outcome, failure *outcome.Outcome) {
	return s.tryFor(sc, func(o *outcome.Outcome) bool {
		trustsTooLong := o.Violation != nil && o.Violation.Invariant == scenario.TrustedTooLong && !o.HasMismatchedTTL()
		return trustsTooLong || s.failsByOverlap(o)
	})
}

// tryFor makes a rerun in which only some failures count. So do the checks that a property makes after Run, because it
// doesn't get to them after a late start.
func (s *Search) tryFor(sc scenario.Scenario, isWanted func(*outcome.Outcome) bool) (_ *outcome.Outcome, failure *outcome.Outcome) {
	defer s.exemptSince(s.spent())
	counts := func(o *outcome.Outcome) bool { return isWanted(o) || o.FailsOwnCheck() }
	o := s.try(sc)
	if counts(o) && !o.HasFailedTest() {
		o = s.Judge().Rule(sc, judge.Aimed, judge.How{}).Final // some excuses take further runs
	}
	if counts(o) || o.HasFailedTest() || o.Kind == outcome.Interrupted {
		return nil, s.judge.Adopt(o)
	}
	if o.IsDropped {
		return nil, nil
	}
	return withHistory(o), nil
}

// failsByOverlap reports whether two clients have worked at once in a failed run, without an excuse. With promises, it
// is enough that they could have.
func (s *Search) failsByOverlap(o *outcome.Outcome) bool {
	isOverlap := func(v invariants.Violation) bool {
		if v.Invariant == scenario.TrustedTooLong {
			return v.Lease.IsPromised()
		}
		return slices.Contains([]scenario.Invariant{scenario.TwoHolders, scenario.LostUpdate, scenario.StaleWrite}, v.Invariant)
	}
	if o.Violation != nil {
		return slices.ContainsFunc(o.Blamed.Violations, isOverlap) && !o.HasMismatchedTTL()
	}
	// The test's own check may have noticed the overlap. The judge has then not compared the violations with the accepted ones.
	return o.Failed() && len(s.judge.Config().Accepted) == 0 && slices.ContainsFunc(o.Blamed.Violations, isOverlap)
}
