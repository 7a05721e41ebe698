package redlock

import (
	"cmp"
	"time"
)

// The limits of a batch, in requests.
const (
	defaultBatch = 128 // of the zero Lane. Redis, which pipelines, never gets less
	largestBatch = 1024
)

// A batch may take batchRoundTrips times as long as the fastest one, or briefBatch if that is longer. A node
// timeout is at least ten round trips and 10 ms, so a node that works through a batch does not look silent.
const (
	batchRoundTrips = 4
	briefBatch      = 10 * time.Millisecond
)

// requestCost is about the processor time of one request. More of them than the process can make in a round
// trip gain nothing, and the gate would let in so many goroutines that they delay the renewals.
const requestCost = 25 * time.Microsecond

// A batchSize finds out how many requests a node can take at once. A distant Redis answers a thousand in
// one round trip. A database needs a round trip for each, and an urgent request waits for the whole batch.
type batchSize struct {
	least, most int
	limit       int
	fastest     time.Duration // the node's round trip; 0: not known yet
	nearest     time.Duration // the same, but it never rises: a process that is short of processor time looks distant
	peak        perHour       // the best rate since a batch was as large as it could be; 0: none was
}

// observe adjusts the limit after the node has answered a batch of n requests.
func (b *batchSize) observe(n int, took time.Duration) {
	took = max(took, 1)
	slowerNode := n <= b.least && took > b.budget() // a smaller batch can't help
	if b.fastest == 0 || took < b.fastest || slowerNode {
		b.fastest = took
	}
	b.nearest = min(cmp.Or(b.nearest, took), took)
	most := min(time.Duration(b.most), max(defaultBatch, b.nearest/requestCost))
	// This underestimates what fits, since a part of the time does not grow with n.
	fits := int(min(time.Duration(n)*b.budget()/took, most))
	if saturated := n >= b.limit && fits <= n; saturated || b.peak > 0 {
		b.peak = max(b.peak, rate(n, took))
	}
	if took <= b.budget() {
		b.limit = max(b.limit, fits)
	} else { // halving soon reaches the least size, if the round trip has grown
		b.limit = max(b.least, min(fits, b.limit/2))
	}
}

// perHour is a rate of requests.
type perHour int64

func rate(n int, in time.Duration) perHour { return perHour(time.Duration(n) * time.Hour / in) }

func (b *batchSize) budget() time.Duration { return max(batchRoundTrips*b.fastest, briefBatch) }
