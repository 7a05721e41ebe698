// Package batchsize finds out how many requests a node can take at once, and how many it answers in a second. A
// distant Redis answers a thousand in one round trip. A database needs a round trip for each, and a batch that
// outlasts the node timeout looks like an outage.
//
// The limit works like TCP's congestion window. Each batch shows how many requests fit into the time budget:
//
//   - Grow: after a batch within the budget, the limit rises to what fits, but to at most twice that batch.
//   - Shrink: after a slow batch it falls to half or less, and after one without an answer to the least size.
//   - Forget: it halves for each node timeout in which no batch has confirmed it.
package batchsize

import (
	"cmp"
	"time"
)

// Default is the size of a zero Lane's batches. A Node may rely on getting no more.
const Default = 128

// Limits are the range of a window. It exceeds Near only if the node is far away.
type Limits struct{ Least, Near, Most int }

// The limits for each kind of node.
var (
	ForRedis = Limits{Default, Default, 1024} // it pipelines, so a slow batch may be this process's fault
	ForNode  = Limits{1, Default, Default}
	Fixed    = Limits{Default, Default, Default}
)

// requestCost is about the processor time of one request. More of them than the process can make in a round trip
// gain nothing, and the gate would let in so many goroutines that they delay the renewals.
const requestCost = 25 * time.Microsecond

// A Window is the limit for one node. Times count from any fixed instant.
type Window struct {
	Limits
	limit      int
	confirmed  time.Duration // when a batch last showed that the limit fits
	roundTrip  time.Duration // of the last batch at a limit of one, or a faster one since
	distance   time.Duration // the fastest recent batch: it rises by 1/16 with each slower one
	timeout    time.Duration // the shortest node timeout in use
	inUseUntil time.Duration // when the last lock with that timeout has expired
}

// New returns a window that starts at its least size.
func New(l Limits) Window { return Window{Limits: l, limit: l.Least} }

// Limit returns how many requests the next batch may have.
func (w *Window) Limit() int { return w.limit }

// A Batch is what became of one that was sent.
type Batch struct {
	Took     time.Duration
	Requests int
	Costly   int  // those that cost the node as much as any request can. An error or a refusal may cost far less
	Failed   bool // every reply was an error
}

// Observe adjusts the limit after a batch, and reports whether that was as large as the node can take.
func (w *Window) Observe(now time.Duration, b Batch) (full bool) {
	took, before := max(b.Took, 1), w.limit
	if b.Failed && took < w.roundTrip { // it has not reached the store
		return false
	}
	if before == 1 || took < w.roundTrip {
		w.roundTrip = took
	}
	if b.Costly > 0 {
		w.distance = min(took, cmp.Or(w.distance+w.distance/16, took))
	}
	// Only costly requests show what fits into the budget. But any batch may take two round trips, or a node that
	// pipelines would get one request at a time while it refuses them, or if it is distant for its timeout.
	budget, twoTrips := Budget(w.timeout), 2*min(w.roundTrip, time.Hour)
	fits := max(time.Duration(b.Costly)*budget, time.Duration(b.Requests)*twoTrips) / took
	most := max(w.Near, int(min(w.distance/requestCost, time.Duration(w.Most))))
	next := max(w.Least, int(min(fits, time.Duration(min(2*b.Requests, most)))))
	if slow := took > max(budget, twoTrips); slow {
		w.limit, w.confirmed = min(next, max(w.Least, before/2)), now
	} else if next >= before {
		w.limit, w.confirmed = next, now
	}
	w.limit = min(w.limit, most)
	return b.Requests >= before && w.limit <= before
}

// Restart follows a batch that got no answer, or was abandoned.
func (w *Window) Restart() { w.limit = w.Least }

// Decay lowers a limit that no batch has confirmed lately.
func (w *Window) Decay(now time.Duration) {
	if unused := (now - w.confirmed) / max(w.timeout, 1); unused > 0 {
		w.limit, w.confirmed = max(w.Least, w.limit>>unused), now
	}
}
