package margin

import (
	"slices"

	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/outcome/target"
)

// This file decides what the estimates of a measurement have shown.

// The requestEstimates are the estimates after one request: the grant, or one distinct renewal. Each has an entry in the
// search plan.
type requestEstimates struct {
	*searchplan.Entry
	renewal   target.CallID
	estimates []estimate

	hasExtremeTTLs bool // the code draws its TTL, and the estimates have the shortest and the longest
}

// least returns the estimate with the least margin, or else the first. Of two that are the same, it prefers one without the
// fault of a grantor, and then one with a bare majority.
func (t *requestEstimates) least() estimate {
	least := t.estimates[0]
	for _, f := range t.estimates {
		switch {
		case f.margin == nil:
		case least.margin == nil:
			least = f
		case f.hasGrantorFault() != least.hasGrantorFault() && near(f.margin.Is, least.margin.Is):
			if least.hasGrantorFault() {
				least = f
			}
		case f.bareMajority != least.bareMajority && near(f.margin.Is, least.margin.Is):
			if f.bareMajority {
				least = f
			}
		case f.margin.Is < least.margin.Is:
			least = f
		}
	}
	return least
}

// hasBareMajority reports whether a holder with a bare majority has shown a margin. That settles the doubts of runs in
// which it had voters to spare.
func (t *requestEstimates) hasBareMajority() bool {
	return slices.ContainsFunc(t.estimates, func(f estimate) bool {
		return f.bareMajority && f.hasMargin()
	})
}

// lacksBareMajority reports whether a margin is known only from a holder that may have had peers to spare. In any one
// seed, chance may keep it from working with fewer.
func (t *requestEstimates) lacksBareMajority() bool {
	least := t.least()
	return least.margin != nil && least.hasSpareVoters && !t.hasBareMajority()
}

// wants reports whether a further seed should be measured with a bare majority, or without.
func (t *requestEstimates) wants(bare bool) bool {
	least := t.least()
	switch {
	case least.excused, least.margin == nil, bare && !t.hasBareMajority():
		return true
	case bare && !t.isConfirmed(): // a rival with a random backoff may have been late only in the seeds so far
		return true
	case t.lacksBareMajority() && t.isConfirmed():
		return false
	}
	return least.bareMajority == bare
}

// isConfirmed reports whether the least margin was seen with two seeds, because code may draw its waits at random. So
// must it be that no peer gets in. If the code draws its TTL, it is enough that the TTL explains the margins.
func (t *requestEstimates) isConfirmed() bool {
	least := t.least()
	return t.followsTTL() || slices.ContainsFunc(t.estimates, func(f estimate) bool {
		if least.margin == nil {
			isKeptOut := least.skipReason == searchplan.NoRivalGetsIn || least.skipReason == searchplan.NeverExpires
			return !isKeptOut || least.alone || f.seed != least.seed
		}
		return f.confirms(least)
	})
}

// seeksOverlap reports whether the margin is negative, and a pause of the rival has excused that each time.
func (t *requestEstimates) seeksOverlap() bool {
	return t.least().excused && !slices.ContainsFunc(t.estimates, func(f estimate) bool { return f.isNegative() && !f.excused })
}

// lacksOnlyOverlap returns the least estimate if further seeds are only for an overlap, and the holder needs no delay for
// that. After a violation, the margin need not be confirmed.
func (t *requestEstimates) lacksOnlyOverlap(hasFailed bool) (_ estimate, ok bool) {
	if len(t.estimates) == 0 || !t.seeksOverlap() {
		return estimate{}, false
	}
	least := t.least()
	isPlain := !least.alone && !least.hasGrantorFault() && !least.margin.FromReply
	return least, isPlain && (hasFailed || t.isConfirmed())
}

// isIdle reports whether its cut points have made no difference.
func (t *requestEstimates) isIdle() bool {
	return len(t.estimates) > 0 && !slices.ContainsFunc(t.estimates, func(f estimate) bool { return !f.idle })
}

// shown returns the margin, if it was shown.
func (t *requestEstimates) shown() *searchplan.Margin {
	if len(t.estimates) == 0 || t.least().skipReason != searchplan.OK || !t.isConfirmed() {
		return nil
	}
	return t.least().margin
}

// seen returns the least margin that an estimate has shown, whether or not another seed has confirmed it. With a drawn TTL, it
// returns the margins of all estimates, since each has another lease.
func (t *requestEstimates) seen() (margins []*searchplan.Margin) {
	for _, f := range t.estimates {
		if f.hasMargin() && (t.hasExtremeTTLs || f.margin == t.least().margin) {
			margins = append(margins, f.margin)
		}
	}
	return margins
}

// isHarmless reports whether an estimate leaves no doubt about the margins that were shown. No work rests on a cut point
// without a trace. A renewal whose deadline the work does not reach counts if it gives the same lease or margin as another.
func (f estimate) isHarmless(shown []*searchplan.Margin) bool {
	isLike := func(other *searchplan.Margin) bool {
		return near(f.margin.Lease, other.Lease) && f.margin.Is >= other.Is || near(f.margin.Is, other.Is)
	}
	switch f.skipReason {
	case searchplan.NoTrace:
		return len(shown) > 0
	case searchplan.EndsEarly:
		return slices.ContainsFunc(shown, isLike)
	}
	return f.skipReason == searchplan.OK
}

// hasHiddenHolder reports whether each margin of some client includes a rival's wait for its schedule. The true margin of
// that client may be the least of all.
func (t *requestEstimates) hasHiddenHolder() bool {
	isShown := map[int]bool{}
	for _, f := range t.estimates {
		if f.margin != nil && !f.rivalWaits {
			isShown[f.margin.Holder] = true
		}
	}
	return slices.ContainsFunc(t.estimates, func(f estimate) bool { return f.rivalWaits && !isShown[f.margin.Holder] })
}

// skipReason returns why the entry is not measured, or OK. Among peers, a seed may show nothing by chance.
func (t *requestEstimates) skipReason(shown []*searchplan.Margin) searchplan.Reason {
	if len(t.estimates) == 0 {
		return searchplan.NoFaultFreeWork
	}
	least, hasBare := t.least(), t.hasBareMajority()
	for _, f := range slices.Concat([]estimate{least}, t.estimates) {
		counts := f.alone || f.bareMajority || f.skipReason.MayWorkLater()
		if hasBare {
			counts = f.bareMajority && f.alone || f.skipReason.MayWorkLater() && (f.bareMajority || f.margin == nil)
		}
		if (f == least || counts) && !f.isHarmless(shown) {
			return f.skipReason
		}
	}
	switch {
	case least.rivalWaits || t.hasHiddenHolder():
		return searchplan.OnSchedule
	case least.skipReason == searchplan.OK && !t.isConfirmed():
		return searchplan.Varies
	case least.margin != nil && least.hasStandIn && !hasBare:
		return searchplan.Missed
	}
	return searchplan.OK
}

// needsMoreRuns reports whether further cut points or seeds could change an entry that would end for some reason. They
// can't repair what a trial has shown, such as the lack of a deadline.
func (t *requestEstimates) needsMoreRuns(why searchplan.Reason) bool {
	if len(t.estimates) == 0 {
		return true
	}
	if least := t.least(); !least.hasMargin() {
		return least.margin == nil && !t.isConfirmed()
	}
	return why == searchplan.OK || why == searchplan.Varies || why == searchplan.Missed
}

// conclude ends the entries of a measurement.
func conclude(entries []*requestEstimates, isLate, isOutOfRuns bool) {
	var shown []*searchplan.Margin
	for _, t := range entries {
		shown = append(shown, t.seen()...)
	}
	for _, t := range entries {
		if len(t.estimates) > 0 && t.least().margin != nil && !t.isBrief() {
			t.least().margin.NeedsPause = 0
		}
		if slices.ContainsFunc(t.estimates, estimate.gaveUp) {
			t.least().margin.GaveUp = true
		}
		why := t.skipReason(shown)
		if isOutOfRuns && t.needsMoreRuns(why) {
			why = searchplan.OutOfRuns
		}
		if isLate {
			why = searchplan.OutOfTime
		}
		if why == searchplan.OK {
			t.State, t.Margin = searchplan.Measured, t.shown()
			if t.least().skipReason == searchplan.EndsEarly { // the other margins stand, but a pass says what they leave out
				t.Reason = searchplan.EndsEarly
			}
			continue
		}
		t.End(why)
		if len(t.estimates) > 0 {
			t.Margin = t.least().margin
		}
	}
}
