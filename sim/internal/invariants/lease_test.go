package invariants

import (
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func TestLeasesBetweenMissesNone(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		instant := rapid.Int64Range(0, 20)
		leases := make([]Lease, rapid.IntRange(0, 8).Draw(t, "leases"))
		for i := range leases {
			leases[i] = Lease{lock: i, Granted: instant.Draw(t, "granted"), TrustEnds: instant.Draw(t, "trust"), ExclusionEnds: instant.Draw(t, "keys")}
		}
		setBounds(leases)
		from, until := instant.Draw(t, "from"), instant.Draw(t, "until")
		found := leasesBetween(leases, from, until)
		for _, l := range leases {
			overlaps := l.Granted <= until && from <= max(l.TrustEnds, l.ExclusionEnds)
			if overlaps && !slices.ContainsFunc(found, func(o Lease) bool { return o.lock == l.lock }) {
				t.Fatalf("lease %d is missing", l.lock)
			}
		}
	})
}

func TestLeasesBetweenSkipsTheRestOfARun(t *testing.T) {
	leases := make([]Lease, 1000)
	for i := range leases {
		leases[i] = Lease{Granted: int64(10 * i), TrustEnds: int64(10*i + 5), ExclusionEnds: int64(10*i + 6)}
	}
	setBounds(leases)
	if found := leasesBetween(leases, 5001, 5012); len(found) != 2 || found[0].Granted != 5000 {
		t.Errorf("got %d leases, want those of 5000 and 5010", len(found))
	}
}
