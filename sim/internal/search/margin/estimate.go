package margin

import (
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/coverage/searchplan"
)

// This file builds and compares estimates. An estimate is what one seed has shown about the holder of a lease that is cut
// off after one of its requests. For example, the holder works until 9.045 s, and a rival can begin at 9.950 s, so the
// margin is 905 ms. The first of those times is the holder's exit, and the second is the rival's entry.
//
// An estimate is built in three steps: newEstimate reads the run without faults, withEntry adds the rival, and withExit
// adds the holder and the margin.

// An estimate is the margin that one cut point has shown with one seed, or the reason why it has shown none.
type estimate struct {
	seed  uint64
	ttl   clock.Duration // of the last key that the holder has set as a lock before the cut point, or 0
	alone bool           // the holder gets to its work while its rivals aren't running

	// These describe a holder whose lease needs the votes of a majority of its peers.
	bareMajority   bool // the holder could reach just enough voters
	hasSpareVoters bool // the holder could reach all voters
	hasStandIn     bool // one of those had not answered yet, so its vote might have replaced a late one

	// withEntry sets these.
	works      clock.Duration // for how long after the cut the holder works without a delay
	isPrompt   bool           // the rival began as soon as it asked
	rivalWaits bool           // the rival asks on a schedule, so the margin may include its wait for the next tick

	// withExit sets these.
	margin     *searchplan.Margin // unless skipReason is OK, the margin is nil or may be too large
	skipReason searchplan.Reason
	result     *cutResult // the search that has found the exit
	unmoved    bool       // no delay could make the holder work later

	excused bool // the margin is negative, but the overlap has needed a pause of the rival or a fault of a voter
	idle    bool // the request makes no difference to the work or its lease
}

// newEstimate returns an estimate with all that the run without faults shows.
func newEstimate(b *baseline, at cutPoint, seed uint64) estimate {
	f := estimate{seed: seed, ttl: b.ttlAt(at.lastAnswered), alone: b.alone, bareMajority: len(b.unreachableVoters) > 0}
	if !f.alone && !f.bareMajority {
		answered, all := b.voters()
		f.hasSpareVoters, f.hasStandIn = len(all) > 0, answered < len(all)
	}
	return f
}

// asIdle returns the estimate of a request that makes no difference to the margin, such as a read.
func (f estimate) asIdle() estimate {
	f.idle = true
	return f
}

// skipped returns the estimate of a cut point at which no margin can be measured.
func (f estimate) skipped(why searchplan.Reason) estimate {
	f.skipReason = why
	return f
}

// withEntry adds what the search for the rival's entry has shown.
func (f estimate) withEntry(r *cutResult) estimate {
	f.works = r.entry.holderExits() - r.cut()
	f.isPrompt = r.entry.isPrompt
	f.rivalWaits = r.entry.due > 0 && !r.entry.isAtExpiry
	return f
}

// withExit adds the margin, after the search for the holder's exit. Judging the margin may take a few more runs.
func (f estimate) withExit(r *cutResult) estimate {
	f.unmoved = r.stopsAt == r.entry.holderExits()
	f.margin, f.result = r.margin(), r
	f.skipReason = r.skipReason(f.margin)
	f.margin.NeedsPause = r.pauseForOverlap(&f)
	return f
}

// withExitOf is withExit for a holder that exits like that of another seed. The margin is that of the other seed, corrected
// by the difference between the two leases.
func (f estimate) withExitOf(other estimate, r *cutResult) estimate {
	margin := *other.margin
	margin.Is += r.lease() - margin.Lease
	margin.Lease, margin.Ending = r.lease(), r.entry.grantorFault
	margin.In, margin.Holder = r.scenarioOf(r.entry.trial), r.holder
	r.noteWait(&margin)
	f.margin, f.result, f.skipReason = &margin, other.result, other.skipReason
	f.unmoved = true
	return f
}

// near reports whether two times are the same, but for the precision and a server's rounding.
func near(a, b clock.Duration) bool { return max(a-b, b-a) <= 6*precision }

// confirms reports whether two seeds have shown the same margin.
//
// If the space has a latency of 1 ms to 10 ms, each seed draws other delays for the holder's request and the rival's reply.
// A margin of 2 s then differs by up to 18 ms between seeds, and only luck would bring two of them within the precision. So
// margins may differ by that jitter, up to a hundredth of the smaller one. A margin near or below zero gets no such
// allowance, because a further seed may change the verdict.
func (f estimate) confirms(other estimate) bool {
	if f.seed == other.seed || f.margin == nil || other.margin == nil {
		return false
	}
	smaller, larger := min(f.margin.Is, other.margin.Is), max(f.margin.Is, other.margin.Is)
	request, reply := f.margin.In.Network.Request.Delay, f.margin.In.Network.Reply.Delay
	jitter := max(0, request.Max-request.Min) + max(0, reply.Max-reply.Min) // a constant delay has no Max
	return near(smaller, larger) || larger-smaller <= min(jitter, smaller/100)
}

func (f estimate) hasMargin() bool { return f.margin != nil && f.skipReason == searchplan.OK }

func (f estimate) isNegative() bool { return f.margin != nil && f.margin.Is < 0 }

func (f estimate) gaveUp() bool { return f.margin != nil && f.margin.GaveUp }

// hasHolderOf reports whether an estimate with a margin says all about the holder of another seed.
func (f estimate) hasHolderOf(other estimate) bool {
	sameWork := max(f.works-other.works, other.works-f.works) <= precision
	return f.unmoved && f.seed != other.seed && f.bareMajority == other.bareMajority && sameWork
}

func (f estimate) hasGrantorFault() bool { return f.margin != nil && f.margin.Ending.Kind != "" }

// mayDoWithoutGrantorFault reports whether another seed may show the same margin without the fault that has ended the
// lease. The restart of a peer also clears what its failed attempts have left, and a report should not blame it for that.
func (f estimate) mayDoWithoutGrantorFault(known []estimate) bool {
	const tries = 3 // the seed from which on the fault is blamed. Each earlier seed costs a measurement
	isSame := func(other estimate) bool {
		return other.margin != nil && !other.hasGrantorFault() && near(other.margin.Is, f.margin.Is)
	}
	return f.hasGrantorFault() && !f.alone && (f.seed < tries || slices.ContainsFunc(known, isSame))
}
