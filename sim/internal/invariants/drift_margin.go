package invariants

import (
	"slices"
	"time"

	"driftlock/sim/internal/base/arith"
	"driftlock/sim/scenario"
)

// This file measures how much time a lease had to spare. Take a TTL of 10s, a drift factor of 0.05 and perfect clocks:
//
//	9.498s   the holder reaches its deadline, and calls Release
//	9.499s   the servers delete its keys, so others can get the lock
//	10.001s  the keys would have expired
//
// Lease.Margin is 1ms, which is only the travel time of the release, and is the same for any factor. The drift margin
// is 503ms, from the deadline to the expiry.

// DriftMargin returns the time from the holder's deadline to the expiry of its keys; ok is false if either is not known.
// If the holder has outlasted its keys, it returns by how much, as a negative number.
func (l Lease) DriftMargin() (margin time.Duration, ok bool) {
	switch {
	case l.Margin() < 0:
		return l.Margin(), true
	case l.Expires == 0:
		return 0, false
	}
	return time.Duration(l.Expires - l.Deadline), true
}

// DriftMargin returns the smallest drift margin of the leases; ok is false if none of them has one.
func (v Verdict) DriftMargin() (least time.Duration, ok bool) {
	for _, l := range v.Leases {
		if margin, isKnown := l.DriftMargin(); isKnown && (!ok || margin < least) {
			least, ok = margin, true
		}
	}
	return least, ok
}

// expiry returns the field Expires of a lease whose ExclusionEnds is set.
func expiry(x *exclusion, l *Lease) int64 {
	if l.mustBlock == 0 || arith.IsEndless(l.Deadline) {
		return 0
	}
	ends := make([]int64, 0, 16) // by server or voter: when it would have ceased to keep others out
	x.visitKeys(l, func(b *KeyLifetime) {
		if b.To < l.Granted || b.From > l.ExclusionEnds { // a client may use one owner value for many leases
			return
		}
		for len(ends) <= b.Node {
			ends = append(ends, 0)
		}
		ends[b.Node] = max(ends[b.Node], b.To)
		if b.Ends == Freed {
			ends[b.Node] = max(ends[b.Node], b.expiresAt)
		}
	})
	expires := l.ExclusionEnds
	if len(ends) >= l.mustBlock {
		slices.Sort(ends)
		expires = max(expires, ends[len(ends)-l.mustBlock])
	}
	if expires-l.Deadline > int64(scenario.MaxSpan) { // the keys have no TTL
		return 0
	}
	return expires
}
