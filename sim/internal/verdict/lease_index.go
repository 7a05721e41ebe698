package verdict

import (
	"sort"

	"driftlock/sim/internal/run/history"
)

// A holder is a client that has had the lock on a key.
type holder struct {
	key    history.Text
	client int16
}

// A leaseIndex has the leases of each holder, in the order of their grants. A long run has thousands of leases and of
// writes, so a search of all leases for each write would take quadratic time.
type leaseIndex struct {
	byHolder map[holder][]indexedLease
	length   int // how many of Checker.Leases it has
}

type indexedLease struct {
	*Lease
	position  int   // in Checker.Leases
	latestEnd int64 // the largest TrustEnds of this lease and of the holder's earlier leases
}

// leasesUntil returns the leases on a key that an event's client had got by the instant of the event. Call it only after
// the whole history has been read, because until then the ends of leases change.
func (c *Checker) leasesUntil(e *history.Event, key history.Text) []indexedLease {
	c.index.catchUp(c.Leases)
	own := c.index.byHolder[holder{key, e.Client}]
	return own[:sort.Search(len(own), func(i int) bool { return own[i].Granted > e.At })]
}

func (x *leaseIndex) catchUp(leases []Lease) {
	if x.byHolder == nil {
		x.byHolder = map[holder][]indexedLease{}
	}
	for ; x.length < len(leases); x.length++ {
		l := &leases[x.length]
		who := holder{l.grant.Key, l.grant.Client}
		earlier, latestEnd := x.byHolder[who], l.TrustEnds
		if len(earlier) > 0 {
			latestEnd = max(latestEnd, earlier[len(earlier)-1].latestEnd)
		}
		x.byHolder[who] = append(earlier, indexedLease{l, x.length, latestEnd})
	}
}
