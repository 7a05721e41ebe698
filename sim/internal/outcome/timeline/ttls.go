package timeline

import (
	"slices"
	"time"

	"driftlock/sim/internal/base/lockop"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/invariants"
)

// This file tells the TTLs of leases from those of other keys that are set with NX, such as markers and nonces.

// LockTTLs returns the TTLs of the known locks that were held in a run.
func LockTTLs(h *history.History, v *invariants.Verdict) []time.Duration {
	held := map[string]bool{}
	for i := range v.Leases {
		held[v.Leases[i].Key] = true
	}
	return ttlsOf(h, v, held)
}

// WithLeaseTTLs returns a verdict that has only the TTLs of leases, for a report. If the code marks work but no lock is known, a
// lease is a key that was asked for more than once.
func WithLeaseTTLs(h *history.History, v invariants.Verdict) invariants.Verdict {
	ttls := LockTTLs(h, &v)
	if len(ttls) == 0 && HasLock(h) {
		isRetaken := map[string]bool{}
		for i := range h.All {
			if e := &h.All[i]; e.Kind == history.Executed && lockop.Acquires(e.Op) {
				_, wasAsked := isRetaken[h.Text(e.Key)]
				isRetaken[h.Text(e.Key)] = wasAsked
			}
		}
		ttls = ttlsOf(h, &v, isRetaken)
	}
	v.TTLs = ttls
	return v
}

// ttlsOf returns the TTLs that locks have reported, and those of some keys.
func ttlsOf(h *history.History, v *invariants.Verdict, keys map[string]bool) []time.Duration {
	used := map[time.Duration]bool{}
	for i := range h.All {
		switch e := &h.All[i]; {
		case e.Kind == history.Granted, e.Kind == history.Extended:
			used[event.TTL(e)] = true
		case e.Kind == history.Executed && keys[h.Text(e.Key)]:
			used[event.KeyTTL(e)] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(v.TTLs), func(ttl time.Duration) bool { return !used[ttl] })
}
