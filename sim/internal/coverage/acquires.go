package coverage

import (
	"slices"

	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/invariants"
)

// A search can pass without putting the lock to any test. This file finds the two plainest cases, which need nothing but
// the history and the verdict of each run:
//
//   - Clients ask for the lock, and nobody gets it. For example, two of three servers are down in every scenario.
//   - Most runs end while their first holder still works. For example, the code takes a lock for an hour, but the space
//     has no TTL, and so its runs last about a minute. No lease ends in them, and no rival gets its turn.

// acquires is what became of the calls of Acquire in the random scenarios.
type acquires struct {
	Refusal   string `json:"refusal,omitzero"`    // an error of Acquire
	WantsLock bool   `json:"wants_lock,omitzero"` // the clients have run steps, or called Acquire

	// IsRightlyRefused says that a fixed scenario has shown what it was written for: see invariants.RightRefusal.
	IsRightlyRefused bool `json:"rightly_refused,omitzero"`
}

// LockEvidence returns the part of a run's evidence that every entry point has, even without a Test.
// RunsSteps says that the clients have followed the steps of the scenario.
func LockEvidence(h *history.History, v *invariants.Verdict, runsSteps bool) Evidence {
	e := Evidence{Runs: 1, Grants: len(v.Leases), CutShort: oneIf(endsInFirstLease(h, v))}
	e.Acquires.WantsLock = runsSteps
	for i := range h.All {
		switch x := &h.All[i]; {
		case x.Kind == history.Wanted && !event.WantsOwnLock(x): // the grants of the code's own redlock may be unknown
			e.Acquires.WantsLock = true
		case x.Kind == history.Refused:
			e.Acquires.Refusal = h.Text(x.Note)
		}
	}
	return e
}

// endsInFirstLease reports whether a run has ended while its first holder still worked: either the lease was still valid, or
// the work has outlasted it, and the holder has released it only when the run was over.
//
// It is false for work that is meant to last, such as a leader's. Such work renews its lease or writes as it goes, or has
// no deadline that the simulator knows.
func endsInFirstLease(h *history.History, v *invariants.Verdict) bool {
	if len(v.Leases) == 0 {
		return false
	}
	first, until := &v.Leases[0], int64(h.Scenario.Until)
	hasDeadline := !first.Inferred() && !arith.IsEndless(first.Deadline)
	isLateRelease := func(e history.Event) bool {
		return e.At >= until && e.Kind == history.Releasing && h.Text(e.Owner) == first.Owner
	}
	stillWorked := first.TrustEnds >= until || slices.ContainsFunc(h.All, isLateRelease)
	if !hasDeadline || !stillWorked || h.End < until {
		return false
	}
	progress := []history.EventKind{history.Extended, history.Used, history.Stored, history.Wrote, history.Left, history.Ended}
	return !slices.ContainsFunc(h.All, func(e history.Event) bool {
		isOfHolder := e.Client >= 0 && h.Scenario.Clients[e.Client].Name == first.Client
		return isOfHolder && first.Granted <= e.At && e.At < until && slices.Contains(progress, e.Kind)
	})
}

func onlyRefusals(e *Evidence, _ Claim) *Inconclusive {
	switch a := e.Acquires; {
	case e.Grants > 0, a.IsRightlyRefused:
		return nil
	case a.Refusal != "":
		return &Inconclusive{What: "no lock was granted", Advice: "One of the errors: " + a.Refusal}
	default:
		return because(a.WantsLock, "no lock was granted", "No call of Acquire has returned.")
	}
}

func runsTooShort(e *Evidence, claim Claim) *Inconclusive {
	advice := longerRuns[claim]
	if claim == CodeIsCorrect {
		advice = "Give the space the TTL of the lock, or give the space or the scenario a longer Length."
	}
	return because(2*e.CutShort > e.Runs, "most runs ended before their first holder was done", advice)
}
