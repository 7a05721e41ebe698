package invariants

import (
	"slices"
	"sort"

	"driftlock/sim/internal/history"
)

// A holder is a client that has had the lock on a key.
type holder struct {
	key    history.Text
	client int16
}

// A leaseIndex has the leases of each holder, in the order of their grants. A long run has thousands of leases and of
// writes, so a search of all leases for each write would take quadratic time.
type leaseIndex struct {
	leases   []Lease                   // whose ends no longer change
	byHolder map[holder][]indexedLease // nil until the first search
}

type indexedLease struct {
	*Lease
	position  int   // in leaseIndex.leases
	latestEnd int64 // the largest TrustEnds of this lease and of the holder's earlier leases
}

// leasesUntil returns the leases on a key that an event's client had got by the instant of the event.
func (x *leaseIndex) leasesUntil(e *history.Event, key history.Text) []indexedLease {
	if x.byHolder == nil {
		x.build()
	}
	own := x.byHolder[holder{key, e.Client}]
	return own[:sort.Search(len(own), func(i int) bool { return own[i].Granted > e.At })]
}

func (x *leaseIndex) build() {
	x.byHolder = map[holder][]indexedLease{}
	for i := range x.leases {
		l := &x.leases[i]
		who := holder{l.grant.Key, l.grant.Client}
		earlier, latestEnd := x.byHolder[who], l.TrustEnds
		if len(earlier) > 0 {
			latestEnd = max(latestEnd, earlier[len(earlier)-1].latestEnd)
		}
		x.byHolder[who] = append(earlier, indexedLease{l, i, latestEnd})
	}
}

// leaseDuring returns the lease under which an event's client has the lock on a key; nil: it has not.
// A write may have begun under a lease that has just ended.
func (x *leaseIndex) leaseDuring(e *history.Event, key history.Text) *Lease {
	began := e.At - writeTime
	for _, l := range slices.Backward(x.leasesUntil(e, key)) {
		if began < l.TrustEnds {
			return l.Lease
		}
		if l.latestEnd <= began {
			break
		}
	}
	return nil
}
