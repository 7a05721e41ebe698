package search

import (
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/search/peerlease"
)

// This file repeats a run in which voters or peers have granted a lease, and cuts the holder off from all or some of them.
// While its renewals succeed, no holder trusts its lease for too long.

// ChallengePromises makes that rerun for one case of a property. It returns its failure, or nil.
func ChallengePromises(j judge.Judge, sp space.Space, passed *outcome.Outcome) *outcome.Outcome {
	if len(passed.Verdict.Promises) == 0 && len(peerlease.Terms(passed)) == 0 {
		return nil
	}
	return New(j, sp, Config{}).challengePromises(passed)
}

// challengePromises makes that rerun for a run that has passed. It returns a failure, which the caller must settle, or nil.
func (s *Search) challengePromises(passed *outcome.Outcome) (failure *outcome.Outcome) {
	if sc, ok := peerlease.RandomScenario(s.space, passed); ok {
		_, failure = s.tryForOverlap(sc)
	}
	if sc, ok := peerlease.RandomSplit(s.space, passed); ok && failure == nil {
		_, failure = s.tryForOverlap(sc)
	}
	return failure
}

// WorstGap measures how much earlier the holder of a failed run must stop, with the worst clocks of a space. Last is the
// promise that its lease has outlasted. The result is zero if the space is the zero value, or has no such run.
func WorstGap(
	sp space.Space, failed *outcome.Outcome, lease *invariants.Lease, last *invariants.Promise, try outcome.Try,
) peerlease.Gap {
	if sp.Name() == "" {
		return peerlease.Gap{}
	}
	return peerlease.WorstGap(sp, failed, lease, last, try)
}

// DrawnSpace returns the space from which the search draws its scenarios, which fits what it has learned about the code.
func (s *Search) DrawnSpace() space.Space { return s.fitted() }
