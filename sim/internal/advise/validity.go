package advise

// This file explains the failure of a lock of the user's own that is trusted for longer than its keys last. The
// simulator doesn't know the settings of such a lock, so it takes two figures from the run: the TTL that the lock has
// sent to a server, and the time for which the lock then called itself valid. If an extension sends 3s and still counts
// 4s, the report says:
//
//	Note: c1's request to B at 1s set a TTL of 3s. By c1's own clock, the lock was valid for 3.958s from then

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/scenario"
)

// A lockFailure is a run in which a lock has violated an invariant. Its methods return nothing for a lock of package
// redlock.
type lockFailure struct{ run *outcome.Outcome }

// notes compares the lock's validity with the TTL of its keys, if that may explain why a lease has outlasted them.
func (f lockFailure) notes() []string {
	lease := cmp.Or(f.run.Violation.Other, f.run.Violation.Lease) // of two holders, the earlier one
	if f.run.Verdict.UsesRedlock() || lease == nil || lease.Margin() >= 0 {
		return nil
	}
	term, isKnown := lastTerm(f.run.History, lease)
	if !isKnown {
		return nil
	}
	if term.Validity < term.TTL && !f.run.Drifts() {
		return nil // with exact clocks, that validity ends in time
	}
	const format = "%s's request to %s at %v set a TTL of %v. By %[1]s's own clock, the lock was valid for %[5]v from then"
	server := f.run.Scenario.Place(int(term.Request.Node))
	sentAt := time.Duration(term.Request.At).Round(time.Millisecond)
	validity := arith.Near(int64(term.Validity), int64((term.TTL - term.Validity).Abs())) // shows the difference
	return []string{fmt.Sprintf(format, lease.Client, server, sentAt, term.TTL, validity)}
}

// advice returns what to do if the lock has reported an extension after the end of its lease.
func (f lockFailure) advice() []string {
	h, v := f.run.History, f.run.Violation
	if v.Invariant != scenario.WrongResult || f.run.Verdict.UsesRedlock() {
		return nil
	}
	isExtension := func(e history.Event) bool {
		return e.Kind == history.Extended && e.At == v.At && h.Text(e.Key) == v.Key
	}
	if !slices.ContainsFunc(h.All, isExtension) {
		return nil
	}
	return []string{"let an extension fail if it returns after the old deadline"}
}

// lastTerm returns the TTL and the validity of the last grant or extension of a lease before its keys ended.
func lastTerm(h *history.History, lease *invariants.Lease) (_ event.Term, isKnown bool) {
	for i, e := range slices.Backward(h.All) {
		isGrant := e.Kind == history.Granted || e.Kind == history.Extended
		if !isGrant || e.At > lease.ExclusionEnds {
			continue
		}
		isOfHolder := h.Scenario.Clients[e.Client].Name == lease.Client
		if isOfHolder && h.Text(e.Key) == lease.Key && h.Text(e.Owner) == lease.Owner {
			return event.TermOf(h, i)
		}
	}
	return event.Term{}, false
}
