package margin

import (
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/generate/space"
)

// This file says for how long to cut a holder off, since the length of its lease is not known.

const (
	// A measurement looks for a lease of up to reach times the longest TTL, because the lease need not be a key. A larger
	// factor finds longer leases, and lengthens the trials of all code in which no rival gets in.
	reach = 16

	// usualLease counts as a TTL of the code, unless the test has named its locks. Without it, the key of a rate limit would
	// hide a lease that is no key. The price is longer outages for code whose leases are all short.
	usualLease = clock.Duration(10 * time.Second)

	// longestFirstScale caps the first scale. A long TTL would otherwise hide a short lease, and each scale below the lease
	// costs only a few trials.
	longestFirstScale = clock.Duration(time.Minute)
)

// knownTTLs returns the lengths that a lease may have, as far as runs have shown. Drawn is the TTL of a scenario.
func (v *env) knownTTLs(drawn clock.Duration) []clock.Duration {
	ttls := []clock.Duration{drawn}
	if v.settings.HasTTL {
		return ttls
	}
	for _, ttl := range v.TTLs {
		ttls = append(ttls, min(clock.Duration(ttl), space.MaxTTL))
	}
	return ttls
}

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
func (v *env) longestScale(drawn clock.Duration) clock.Duration {
	if v.settings.HasTTL {
		return drawn
	}
	return max(reach*slices.Max(v.knownTTLs(drawn)), v.LongestRenewed)
}

// scalesToMeasure returns the leaseScales for a baseline that was drawn for some TTL.
func (v *env) scalesToMeasure(drawn clock.Duration) []clock.Duration {
	known := v.knownTTLs(drawn)
	first, last := slices.Min(known), max(reach*drawn, v.longestScale(drawn))
	if !v.settings.HasTTL && len(v.Options.LockKeys) == 0 {
		first, last = min(first, longestFirstScale), max(last, reach*usualLease)
		if slices.Max(known) < usualLease/reach {
			known = append(known, usualLease)
		}
	}
	return leaseScales(first, last, known)
}

// unscaledTTLs returns the TTLs above some length for which no scenario is drawn, in ascending order.
func (v *env) unscaledTTLs(above clock.Duration) []clock.Duration {
	if v.settings.HasTTL || len(v.Options.LockKeys) > 0 {
		return nil
	}
	return slices.DeleteFunc(slices.Sorted(slices.Values(v.LongTTLs)), func(ttl clock.Duration) bool { return ttl <= above })
}
