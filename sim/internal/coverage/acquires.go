package coverage

import (
	"fmt"
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/base/lockop"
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

	// These count the servers' replies to an acquire, in runs without a grant.
	Replies     int            `json:"acquire_replies,omitzero"`
	LateReplies int            `json:"late_replies,omitzero"` // their round trip took longer than the node timeout
	NodeTimeout clock.Duration `json:"node_timeout,omitzero"` // the longest that a reply has missed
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
	if e.Grants == 0 {
		e.Acquires.countReplies(h)
	}
	return e
}

func (a *acquires) countReplies(h *history.History) {
	timeouts := map[int16]clock.Duration{} // by client: of its latest acquire
	sentAt := map[event.Message]int64{}
	for i := range h.All {
		switch e := &h.All[i]; {
		case !lockop.Acquires(e.Op):
		case e.Kind == history.Asked:
			timeouts[e.Client] = clock.Duration(event.NodeTimeout(e))
		case e.Kind == history.Sent:
			sentAt[event.MessageOf(e)] = e.At
		case e.Kind == history.Received && timeouts[e.Client] > 0:
			a.Replies++
			if roundTrip := clock.Duration(e.At - sentAt[event.MessageOf(e)]); roundTrip >= timeouts[e.Client] {
				a.LateReplies++
				a.NodeTimeout = max(a.NodeTimeout, timeouts[e.Client])
			}
		}
	}
}

// endsInFirstLease reports whether a run has ended while its first holder still worked: either the lease was still valid, or
// the work has outlasted it, and the holder has released it only when the run was over.
//
// It is false for work that is meant to last, such as a leader's. Such work renews its lease or writes as it goes, or has
// no deadline that the simulator knows. It is also false if the holder has released another lock, as a job of
// redlock.OncePerTick does while the mark of its tick stays.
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
	progress := []history.EventKind{
		history.Extended, history.Releasing, history.Used, history.Stored, history.Wrote, history.Left, history.Ended,
	}
	return !slices.ContainsFunc(h.All, func(e history.Event) bool {
		isOfHolder := e.Client >= 0 && h.Scenario.Clients[e.Client].Name == first.Client
		return isOfHolder && first.Granted <= e.At && e.At < until && slices.Contains(progress, e.Kind)
	})
}

func onlyRefusals(e *Evidence, _ Claim) *Inconclusive {
	switch a := e.Acquires; {
	case e.Grants > 0, a.IsRightlyRefused:
		return nil
	case 2*a.LateReplies > a.Replies:
		return &Inconclusive{What: "no lock was granted", Advice: fmt.Sprintf("Most round trips exceed the node timeout of %v. "+
			"Raise it with redlock.WithNodeTimeout or the space's Timeouts, or lower the latency.", a.NodeTimeout)}
	case a.Refusal != "":
		return &Inconclusive{What: "no lock was granted", Advice: "One of the errors: " + a.Refusal}
	}
	return because(e.Acquires.WantsLock, "no lock was granted", "No call of Acquire has returned.")
}

func runsTooShort(e *Evidence, claim Claim) *Inconclusive {
	advice := longerRuns[claim]
	if claim == CodeIsCorrect {
		advice = "Give the space the TTL of the lock, or give the space or the scenario a longer Length."
	}
	return because(2*e.CutShort > e.Runs, "most runs ended before their first holder was done", advice)
}
