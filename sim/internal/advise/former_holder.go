package advise

// This file has the advice for a client that was still at work when its lock had passed to another one. For example:
//
//	0s   c1 gets a lock of 10s, and checks that it is valid
//	1s   c1 is paused
//	11s  c2 gets the lock, and writes
//	21s  c1 wakes up, and writes
//
// No deadline prevents that, because the pause can follow any check. So the usual advice is to fence the writes: the store
// then refuses the write of a former holder. This file only reads the failing run, and makes no other.

import (
	"fmt"
	"slices"
	"strings"

	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/base/lockop"
	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/scenario"
)

// A formerHolder looks for such a client in a failing run. Its advice is "" if the run shows none.
type formerHolder struct{ run *outcome.Outcome }

// aboutPause is for a client that was paused in its critical section when another one entered, or that has written
// after a pause of the test's own had ended its lock.
func (f formerHolder) aboutPause() string {
	v, advice := f.run.Violation, fenceWrites(f.run, "a pause can follow any check")
	if section := f.overstayedSection(); section != nil {
		if missesSuspend(f.run) {
			return "" // a clock that counts the suspend would help
		}
		return prose.If(isPaused(f.run, section.Client, v.At, false), advice)
	}
	if v == nil || v.Invariant != scenario.StaleWrite || v.Lease == nil {
		return ""
	}
	isUnfenced := func(e history.Event) bool { return event.IsUnfencedWrite(&e) } // even if its lock had a token
	hasUnfencedWrite := slices.ContainsFunc(f.run.History.All, isUnfenced)
	return prose.If(hasUnfencedWrite && isPaused(f.run, v.Lease.Client, v.Lease.TrustEnds, true), advice)
}

// aboutCall is for the holder of a redlock that waited for Redis or a fake in its critical section when another one entered.
func (f formerHolder) aboutCall() string {
	section := f.overstayedSection()
	if section == nil || !f.run.Verdict.UsesRedlock() || f.onlyLockUsesRedis() {
		return ""
	}
	sent := f.unansweredRequest(section)
	if sent == nil {
		return ""
	}
	if call := f.run.History.CallOf(sent); call != nil && event.IsToFake(call) {
		const advice = "give %s a context that ends with the lock, such as that of redlock.Do: %s was still waiting for it"
		hasGivenUp := call.Trip.Failed.Happened() && call.Trip.Failed.At < f.run.At()
		return prose.If(!hasGivenUp, fmt.Sprintf(advice, event.NameOf(call), section.Client))
	}
	return "give each call of go-redis a timeout from token.Remaining(), and set ContextTimeoutEnabled: " +
		section.Client + " was still waiting for Redis. The context of redlock.Do has no deadline, so it ends no such call"
}

// aboutTakeover is for a check of the test that has failed after a lock without fencing tokens had passed from the failing
// client, or to it, without a release.
func (f formerHolder) aboutTakeover() string {
	if f.run.Kind != outcome.Fatal || f.run.Has(history.Fenced) {
		return ""
	}
	failing, _, _ := strings.Cut(f.run.Panic.Process, "/") // the process "c1/2" runs on the client c1
	leases := f.run.Verdict.Leases
	for i, late := range slices.Backward(leases) {
		for _, early := range leases[:i] {
			if late.Granted > f.run.At() || !isTakenOver(early, late) {
				continue
			}
			// Fencing can refuse only what the former holder does after the takeover.
			if failing == early.Client || failing == late.Client && f.actsAfter(early.Client, late.Granted) {
				return fenceWrites(f.run, fmt.Sprintf("%s got the lock on %q at %v, and %s had not released it",
					late.Client, late.Key, arith.Near(late.Granted, late.Granted), early.Client))
			}
		}
	}
	return ""
}

// overstayedSection returns the critical section that was still open when another client entered it, or nil.
func (f formerHolder) overstayedSection() *invariants.Lease {
	v := f.run.Violation
	if v == nil || v.Invariant != scenario.TwoHolders || v.Other == nil || !v.Other.Inferred() {
		return nil
	}
	return v.Other
}

// onlyLockUsesRedis reports whether the run has commands for the key of a lock, and none for another key.
func (f formerHolder) onlyLockUsesRedis() bool {
	isOfLock := func(c history.Call) bool { return c.IsCommand() && f.isLockKey(c.Key) }
	isOfWork := func(c history.Call) bool { return c.IsCommand() && c.Key != "" && !isOfLock(c) }
	return slices.ContainsFunc(f.run.History.Calls, isOfLock) && !slices.ContainsFunc(f.run.History.Calls, isOfWork)
}

// isLockKey reports whether a lock was granted on a key.
func (f formerHolder) isLockKey(key string) bool {
	if key != "" && key == f.run.Verdict.Unchecked().UnjudgedKey {
		return true
	}
	return slices.ContainsFunc(f.run.Verdict.Leases, func(l invariants.Lease) bool { return l.Key == key && !l.Inferred() })
}

// unansweredRequest returns the client's last message in a section if that is a request without a reply, or else nil. It
// reads messages and not calls, because go-redis may still be connecting.
func (f formerHolder) unansweredRequest(section *invariants.Lease) (sent *history.Event) {
	for i := range f.run.History.All {
		e := &f.run.History.All[i]
		isInSection := section.Granted <= e.At && e.At < f.run.At()
		switch {
		case !isInSection || e.Op != lockop.OpCommand || e.Client < 0 || f.run.Scenario.Clients[e.Client].Name != section.Client:
		case e.Kind == history.Sent:
			sent = e
		case e.Kind == history.Received:
			sent = nil
		}
	}
	return sent
}

// actsAfter reports whether a client's code ran, or a request of it was executed, between some time and the failure.
func (f formerHolder) actsAfter(client string, from int64) bool {
	return slices.ContainsFunc(f.run.History.All, func(e history.Event) bool {
		return from <= e.At && e.At <= f.run.At() && e.Client >= 0 && f.run.Scenario.Clients[e.Client].Name == client
	})
}

// isTakenOver reports whether a lease has passed to another client while its holder could still work. A release or a
// crash ends the holder's trust before that.
func isTakenOver(early, late invariants.Lease) bool {
	isUnreleased := early.RanOut() || late.Granted < early.TrustEnds
	return early.Key == late.Key && early.Client != late.Client && isUnreleased
}

// isPaused reports whether a fault of a run stalls a client at some time. A strict pause is one that excuses nothing.
func isPaused(o *outcome.Outcome, client string, at int64, mustBeStrict bool) bool {
	return slices.ContainsFunc(o.History.Scenario.Faults, func(f scenario.Fault) bool {
		counts := fault.Of(f.Kind).Has(fault.Stalls) && (f.Strict || !mustBeStrict)
		return counts && f.On == client && int64(f.At) <= at && at <= int64(f.At+f.For)
	})
}

// fenceWrites advises fencing tokens for a reason.
func fenceWrites(o *outcome.Outcome, because string) string {
	text := "fence the writes, because " + because + ": get a fencing token with the lock" +
		prose.If(o.Verdict.UsesRedlock(), " (redlock.WithFencing)") + ", and send it with each read and write"
	if o.Kind == outcome.Fatal {
		return text + ", so that the store refuses those of a former holder"
	}
	return text + " (ReadFenced and WriteFenced of p.Resource)" +
		prose.If(o.Has(history.Entered), ". Use p.Resource in place of p.Critical, because fenced work may overlap")
}
