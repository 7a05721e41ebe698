package aim

import (
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/internal/model/drawn"
	"driftlock/internal/model/fault"
	"driftlock/internal/model/rules"
	"driftlock/sim/scenario"
)

// This file repeats the search for each TTL of the code. No key says whether it is a lock, so a pause that outlasts a rate
// limit of 250 ms must not stand in for one that outlasts the lock of 10 s beside it.

// A timeScale is the search for one TTL. It has its own calls and its own cap, so no other TTL takes anything from it.
type timeScale struct {
	round   int            // its number among the scales
	nth     int            // the number of its TTL among those of the Lab
	ttl     clock.Duration // to which the lengths of its faults are in proportion
	inputs  drawn.Inputs   // of its calm runs
	calls   callIndex
	entries int // about calls, which the cap has let in
	outages int // that are planned
}

// addScale adds the scale for the nth TTL of the Lab. Its first calm run sets its ttl.
func (s *Search) addScale(nth int) *timeScale {
	scale := &timeScale{round: len(s.scales), nth: nth}
	s.scales = append(s.scales, scale)
	return scale
}

// isSimilar reports whether faults that fit one TTL fit the other too. Code may add jitter to a TTL, and then has many.
func isSimilar(a, b clock.Duration) bool { return 2*max(a, b) < 3*min(a, b) }

func (s *Search) hasScale(ttl clock.Duration) bool {
	return slices.ContainsFunc(s.scales, func(scale *timeScale) bool { return isSimilar(scale.ttl, ttl) })
}

// aimsOutageOf reports whether the search has outages that outlast some time.
func (s *Search) aimsOutageOf(length clock.Duration) bool {
	return slices.ContainsFunc(s.scales, func(scale *timeScale) bool { return 2*scale.ttl > length })
}

// planOtherScales plans the faults for each further TTL that random scenarios are drawn for, and for each heartbeat's.
func (s *Search) planOtherScales() {
	if s.settings.HasTTL {
		return
	}
	for nth := 0; nth < len(s.lab.TTLs()); nth++ { // a calm run may add one
		if !s.hasScale(clock.Duration(s.lab.TTLs()[nth])) {
			s.runCalmly(s.addScale(nth))
		}
	}
	for _, heartbeat := range s.renewed {
		s.planLease(clock.Duration(heartbeat.TTL))
	}
}

// planLease plans the faults that outlast a lease for which no scenario is drawn: a heartbeat, or a lease outside of Redis.
// A test that names its lock keys gets only the outages.
func (s *Search) planLease(ttl clock.Duration) {
	if s.settings.HasTTL || s.OnlyMargin || s.hasScale(ttl) || !s.has(rules.RenewedKeys) {
		return
	}
	scale := s.addScale(0)
	scale.ttl = ttl
	for _, known := range s.scales[0].calls.first {
		t := &strike{Target: known.Target, about: known.about, commits: known.commits, scale: scale, isLast: true}
		t.in.Lock.TTL = max(t.in.Lock.TTL, ttl) // a pause excuses a section for so long
		s.planOutages(t)
		if len(s.Rules.LockKeys) == 0 {
			s.planFaults(t, callsTogether, func(kind fault.AimedKind) bool { return kind.Lengths&fault.Outlasting != 0 })
		}
	}
}

// knownTTLs returns the lengths that a lease may have, as far as runs have shown. Drawn is the TTL of a scenario.
func (s *Search) knownTTLs(drawn clock.Duration) []clock.Duration {
	ttls := []clock.Duration{drawn}
	if s.settings.HasTTL {
		return ttls
	}
	for _, ttl := range s.lab.TTLs() {
		ttls = append(ttls, min(clock.Duration(ttl), scenario.MaxSpan/100))
	}
	return ttls
}

const (
	// A measurement looks for a lease of up to reach times the longest TTL, because the lease need not be a key.
	reach = 16

	// usualLease counts as a TTL for that, unless the test has said which its locks are.
	usualLease = clock.Duration(10 * time.Second)

	// longestFirstScale keeps a long TTL from hiding a short lease.
	longestFirstScale = clock.Duration(time.Minute)
)

// leaseScales returns the lengths of a lease for a measurement to try, in ascending order from first to at least last. It
// takes each known TTL, and fills wide gaps with steps of four.
func leaseScales(first, last clock.Duration, known []clock.Duration) []clock.Duration {
	known = slices.Sorted(slices.Values(known))
	scales := []clock.Duration{first}
	for scale := first; scale < last; scales = append(scales, scale) {
		i, _ := slices.BinarySearch(known, scale*3/2)
		if i < len(known) && known[i] <= reach*scale {
			scale = known[i]
		} else {
			scale = min(4*scale, last)
		}
	}
	return scales
}

// longestScale returns the longest lease that the code's keys suggest. Correct code must withstand an outage for that.
func (s *Search) longestScale(drawn clock.Duration) clock.Duration {
	if s.settings.HasTTL {
		return drawn
	}
	return max(reach*slices.Max(s.knownTTLs(drawn)), s.longestRenewed())
}

// scalesToMeasure returns the leaseScales for a stage that was drawn for some TTL.
func (s *Search) scalesToMeasure(drawn clock.Duration) []clock.Duration {
	known := s.knownTTLs(drawn)
	first, last := slices.Min(known), max(reach*drawn, s.longestScale(drawn))
	if !s.settings.HasTTL && len(s.Rules.LockKeys) == 0 {
		first, last = min(first, longestFirstScale), max(last, reach*usualLease)
		if slices.Max(known) < usualLease/reach {
			known = append(known, usualLease)
		}
	}
	return leaseScales(first, last, known)
}

func (s *Search) noteLongTTL(ttl clock.Duration) {
	isKnown := slices.ContainsFunc(s.longTTLs, func(other clock.Duration) bool { return isSimilar(other, ttl) })
	if !isKnown && clock.Duration(LongestGuess) < ttl && ttl <= scenario.MaxSpan/100 {
		s.longTTLs = append(s.longTTLs, ttl)
	}
}

// unscaledTTLs returns the TTLs above some length for which no scenario is drawn, in ascending order.
func (s *Search) unscaledTTLs(above clock.Duration) []clock.Duration {
	if s.settings.HasTTL || len(s.Rules.LockKeys) > 0 {
		return nil
	}
	return slices.DeleteFunc(slices.Sorted(slices.Values(s.longTTLs)), func(ttl clock.Duration) bool { return ttl <= above })
}

// Parts returns how many searches of about the same size this one consists of: one for each time scale, and the exploration.
func (s *Search) Parts() int { return max(1, len(s.scales)) + min(s.Explored, 1) }
