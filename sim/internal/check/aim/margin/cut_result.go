package margin

import (
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/check/searchplan"
	"driftlock/sim/internal/outcome/target"
)

// This file turns the two times that were found at a cut point into a margin, and says when that margin can't be trusted.
// A rival that enters at 9.950 s and a holder that exits at 9.045 s have a margin of 905 ms. But if no pause has stopped
// the holder, 9.045 s is only the length of its work, and the margin gets the reason NoDeadline.

// A cutResult is the rival's earliest entry and the holder's latest exit at one cut point.
type cutResult struct {
	*trialRunner
	entry      rivalEntry // with a holder that is not delayed
	exit       holderExit
	stopsAt    clock.Duration // when the holder last works, with any delay
	isDiverted bool           // the rival has taken similar work instead, such as another slot of a semaphore
}

// lease returns for how long after the cut the earliest rival is kept out.
func (r *cutResult) lease() clock.Duration { return r.entry.rivalEnters - r.cut() }

// margin returns the time from the holder's latest work to the rival's earliest, with what a report says about it.
func (r *cutResult) margin() *searchplan.Margin {
	rival, holder := &r.entry, &r.exit
	m := &searchplan.Margin{
		Is: rival.rivalEnters - holder.holderExits(), Lease: r.lease(),
		In: r.scenarioOf(holder.trial), Holder: r.holder, Ending: rival.grantorFault,
		Work: r.work.Name, Unfenced: r.work.unfenced,
		FromReply: holder.byLateReplies > 0, ByReplies: holder.byLateReplies,
		OwnTTL: r.ownTTL, OwnFactor: r.ownFactor,
		LacksDeadline: !r.hasShownDeadline(*holder), FollowsRenewal: r.followsRenewal(),
		GaveUp: holder.skipReason != searchplan.OK || holder.isRetried,
	}
	r.noteWait(m)
	isFreeAtOnce := r.isAtOnce(rival.rivalEnters - m.RivalWait)
	m.EndsLease = r.isRenewal() && isFreeAtOnce && m.Ending.Kind == ""
	return m
}

// followsRenewal reports whether the cut point comes after a renewal, and not after the first grant or a later one.
func (r *cutResult) followsRenewal() bool {
	if !r.isRenewal() {
		return false
	}
	isInside := func(s span) bool { return s.from <= r.firstSent && r.firstSent < s.until }
	isSame := func(q request) bool { return q.id.ByStack() == r.renewal.ByStack() }
	return slices.ContainsFunc(r.sections, isInside) || !slices.ContainsFunc(r.answeredBy(r.workBegins), isSame)
}

// hasShownDeadline reports whether a pause has stopped the holder. After a renewal, the deadline of the grant counts too,
// because the work may not rest on its renewals.
func (e *trialRunner) hasShownDeadline(holder holderExit) bool {
	return holder.hasDeadline || e.isRenewal() && e.deadline > 0
}

// skipReason returns why a margin may be too large, or OK.
//
// A holder that counts from a reply and sleeps for the rest of its lease shows no deadline to any pause. It can't be told
// from one that does some work without a look at the clock, so it counts only if its work fills most of the lease.
func (r *cutResult) skipReason(m *searchplan.Margin) searchplan.Reason {
	best := &r.exit
	fillsLease := best.byLateReplies > 0 && 2*(r.entry.holderExits()-r.cut()) > m.Lease-best.byLateReplies
	hasDeadline := best.hasDeadline || fillsLease
	switch {
	case best.holderExits() >= r.horizon(): // the figure would be that of the search's horizon
		return searchplan.NoDeadline
	case best.skipReason != searchplan.OK:
		return best.skipReason
	case best.isRetried: // the requests between the retries may be late too
		return searchplan.Retries
	case r.followsUser && !r.entry.isAtExpiry:
		return searchplan.WaitsForUser
	case hasDeadline && r.isDiverted && m.Is >= 0:
		return searchplan.Diverted
	case hasDeadline:
		return searchplan.OK
	case r.settings.LongestPause < r.horizon()-r.cut():
		return searchplan.NoPause
	case m.Is >= 0 && r.leavesLeaseAlone():
		return searchplan.NoTrace
	case r.renewal != target.CallID{}:
		return searchplan.EndsEarly
	}
	return searchplan.NoDeadline
}
