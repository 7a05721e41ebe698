package aim

import (
	"slices"

	"driftlock/clock"
)

// This file decides what the findings of a measurement have shown.

// A tally has the findings about one entry of the ledger: a grant, or one distinct renewal.
type tally struct {
	*Entry
	renewal  callID
	findings []finding
}

// A finding is what one anchor has shown.
type finding struct {
	margin *Margin // with a reason, it is too large or nil
	why    Reason
	works  clock.Duration // for how long after the cut a holder works that nothing holds up

	seed        uint64
	alone, bare bool // see stage.alone and stage.outsiders
	spare       bool // the holder had peers, and could reach all of them
	hasStandIn  bool // one of those had not answered, and might have in place of a late one

	prompt  bool // the rival began as soon as it asked: see arrival.prompt
	unmoved bool // nothing could make the holder work later
	excused bool // the margin is negative, and a pause of the rival has excused the overlap
	idle    bool // the anchor makes no difference to the work or its lease

	rivalWaits bool // the rival asks on a schedule, and was not seen at the end of the lease, so the margin may include its wait
}

// near reports whether two times are the same, but for the precision and a server's rounding.
func near(a, b clock.Duration) bool { return max(a-b, b-a) <= 6*precision }

func (f finding) isNegative() bool { return f.margin != nil && f.margin.Is < 0 }

// hasHolderOf reports whether a finding with a margin says all about the holder of another seed.
func (f finding) hasHolderOf(other finding) bool {
	sameWork := max(f.works-other.works, other.works-f.works) <= precision
	return f.unmoved && f.seed != other.seed && f.bare == other.bare && sameWork
}

func (f finding) hasEnding() bool { return f.margin != nil && f.margin.Ending.Kind != "" }

// mayDoWithoutEnding reports whether another seed may show the same margin without the fault that has ended the lease. The
// restart of a peer also clears what its failed attempts have left, and a report should not blame it for that.
func (f finding) mayDoWithoutEnding(known []finding) bool {
	const tries = 3
	isSame := func(other finding) bool {
		return other.margin != nil && !other.hasEnding() && near(other.margin.Is, f.margin.Is)
	}
	return f.hasEnding() && !f.alone && (f.seed < tries || slices.ContainsFunc(known, isSame))
}

// least returns the finding with the least margin, or else the first. Of two that are the same, it prefers one without an
// ending, and then one with a bare majority.
func (t *tally) least() finding {
	least := t.findings[0]
	for _, f := range t.findings {
		switch {
		case f.margin == nil:
		case least.margin == nil:
			least = f
		case f.hasEnding() != least.hasEnding() && near(f.margin.Is, least.margin.Is):
			if least.hasEnding() {
				least = f
			}
		case f.bare != least.bare && near(f.margin.Is, least.margin.Is):
			if f.bare {
				least = f
			}
		case f.margin.Is < least.margin.Is:
			least = f
		}
	}
	return least
}

// hasBare reports whether a holder with a bare majority has shown a margin. That settles the doubts of runs in which
// it had voters to spare.
func (t *tally) hasBare() bool {
	return slices.ContainsFunc(t.findings, func(f finding) bool { return f.bare && f.margin != nil && f.why == Done })
}

// lacksBare reports whether a margin is known only from a holder that may have had peers to spare. In any one seed, chance
// may keep it from working with fewer.
func (t *tally) lacksBare() bool {
	least := t.least()
	return least.margin != nil && least.spare && !t.hasBare()
}

// wants reports whether a further seed should be measured with a bare majority, or without.
func (t *tally) wants(bare bool) bool {
	least := t.least()
	switch {
	case least.excused, least.margin == nil, bare && !t.hasBare():
		return true
	case t.lacksBare() && t.isConfirmed():
		return false
	}
	return least.bare == bare
}

// isConfirmed reports whether the least margin was seen with two seeds, because code may draw its waits and its TTL at
// random. So must it be that no peer gets in.
func (t *tally) isConfirmed() bool {
	least := t.least()
	return slices.ContainsFunc(t.findings, func(f finding) bool {
		if least.margin == nil {
			return least.why != NoRivalGetsIn || least.alone || f.seed != least.seed
		}
		return f.margin != nil && near(f.margin.Is, least.margin.Is) && f.seed != least.seed
	})
}

// seeksCollision reports whether the margin is negative, and a pause of the rival has excused that each time.
func (t *tally) seeksCollision() bool {
	return t.least().excused && !slices.ContainsFunc(t.findings, func(f finding) bool { return f.isNegative() && !f.excused })
}

// lacksOnlyCollision returns the least finding if further seeds are only for a collision, and the holder needs no delay for
// that. After a violation, the margin need not be confirmed.
func (t *tally) lacksOnlyCollision(hasFailed bool) (_ finding, ok bool) {
	if len(t.findings) == 0 || !t.seeksCollision() {
		return finding{}, false
	}
	least := t.least()
	isPlain := !least.alone && !least.hasEnding() && !least.margin.FromReply
	return least, isPlain && (hasFailed || t.isConfirmed())
}

// isIdle reports whether its anchors have made no difference.
func (t *tally) isIdle() bool {
	return len(t.findings) > 0 && !slices.ContainsFunc(t.findings, func(f finding) bool { return !f.idle })
}

// shown returns the margin, if it was shown.
func (t *tally) shown() *Margin {
	if len(t.findings) == 0 || t.least().why != Done || !t.isConfirmed() {
		return nil
	}
	return t.least().margin
}

// isHarmless reports whether a finding leaves no doubt about the margins that were shown. No work rests on an anchor
// without a trace. A renewal whose deadline the work does not reach counts if it gives the same lease or margin as another.
func (f finding) isHarmless(shown []*Margin) bool {
	isLike := func(other *Margin) bool {
		return near(f.margin.Lease, other.Lease) && f.margin.Is >= other.Is || near(f.margin.Is, other.Is)
	}
	return f.why == Done || f.why == NoTrace && len(shown) > 0 || f.why == EndsEarly && slices.ContainsFunc(shown, isLike)
}

// hasHiddenHolder reports whether each margin of some client includes a rival's wait for its schedule. The true margin of that
// client may be the least of all.
func (t *tally) hasHiddenHolder() bool {
	isShown := map[int]bool{}
	for _, f := range t.findings {
		if f.margin != nil && !f.rivalWaits {
			isShown[f.margin.Holder] = true
		}
	}
	return slices.ContainsFunc(t.findings, func(f finding) bool { return f.rivalWaits && !isShown[f.margin.Holder] })
}

// doubt returns why the entry is not measured, or Done. Among peers, a seed may show nothing by chance.
func (t *tally) doubt(shown []*Margin) Reason {
	if len(t.findings) == 0 {
		return NoCalmWork
	}
	least, hasBare := t.least(), t.hasBare()
	for _, f := range slices.Concat([]finding{least}, t.findings) {
		counts := f.alone || f.bare || f.why.MayWorkLater()
		if hasBare {
			counts = f.bare && f.alone || f.why.MayWorkLater() && (f.bare || f.margin == nil)
		}
		if (f == least || counts) && !f.isHarmless(shown) {
			return f.why
		}
	}
	switch {
	case least.rivalWaits || t.hasHiddenHolder():
		return OnSchedule
	case least.why == Done && !t.isConfirmed():
		return Varies
	case least.margin != nil && least.hasStandIn && !hasBare:
		return Missed
	}
	return Done
}

// conclude ends the entries of a measurement.
func conclude(tallies []*tally, isLate bool) {
	var shown []*Margin
	for _, t := range tallies {
		if m := t.shown(); m != nil {
			shown = append(shown, m)
		}
	}
	for _, t := range tallies {
		why := t.doubt(shown)
		if isLate {
			why = OutOfTime
		}
		if why == Done {
			t.State, t.Margin = Measured, t.shown()
			continue
		}
		t.end(why)
		if len(t.findings) > 0 {
			t.Margin = t.least().margin
		}
	}
}
