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

// budgetOf returns how long a batch may take, so that a node that works through it does not look silent.
func budgetOf(timeout time.Duration) time.Duration { return timeout / 5 * 2 }

// requestCost is about the processor time of one request. More of them than the process can make in a round
// trip gain nothing, and the gate would let in so many goroutines that they delay the renewals.
const requestCost = 25 * time.Microsecond

// A batchSize finds out how many requests a node can take at once. A distant Redis answers a thousand in
// one round trip. A database needs a round trip for each, and an urgent request waits for the whole batch.
type batchSize struct {
	least, most int
	limit       int
	timeout     time.Duration // the shortest node timeout in use
	inUseUntil  time.Duration // when the last lock with that timeout has expired
	roundTrip   time.Duration // of the last batch of the least size, or a faster one since
	nearest     time.Duration // the fastest batch ever: a process that is short of processor time looks distant
	all, full   rates         // of the batches since one was as large as it could be, and of those at the limit
}

// expect notes the node timeout of a request, and reports whether that may have changed the limit.
func (b *batchSize) expect(now, timeout, ttl time.Duration) (changed bool) {
	if timeout > b.timeout && now < b.inUseUntil {
		return false
	}
	if timeout == b.timeout {
		b.inUseUntil = max(b.inUseUntil, now+ttl)
		return false
	}
	before := b.budget()
	b.timeout, b.inUseUntil = timeout, now+ttl
	if after := b.budget(); after < before {
		b.limit = max(b.least, int(time.Duration(b.limit)*after/before))
	}
	return true
}

// observe adjusts the limit after the node has answered a batch of n requests.
func (b *batchSize) observe(n int, took time.Duration) {
	took = max(took, 1)
	if n <= b.least || took < b.roundTrip {
		b.roundTrip = took
	}
	b.nearest = min(cmp.Or(b.nearest, took), took)
	most := int(min(time.Duration(b.most), max(defaultBatch, b.nearest/requestCost)))
	// This underestimates what fits, since a part of the time does not grow with n.
	fits := int(min(time.Duration(n)*b.budget()/took, time.Duration(most)))
	if saturated := n >= b.limit && fits <= n; saturated || b.peak() > 0 {
		b.all.add(n, took)
		if n >= b.limit {
			b.full.add(n, took)
		}
	}
	if took <= b.budget() {
		b.limit = min(max(b.limit, fits), most)
	} else { // halving soon reaches the least size, if the round trip has grown
		b.limit = max(b.least, min(fits, b.limit/2))
	}
}

// peak returns the capacity of the node; 0 if it is not known. Only full batches show it. The others correct it
// if those were slow, because a gate that believes in a low capacity may never let a batch fill again.
func (b *batchSize) peak() perHour { return max(b.all.peak(), b.full.peak()) }

// rateWindow is how many batches make one rate. The best single batch of a node with varying latency would
// promise many times its capacity.
const rateWindow = 256

// rates measures how many requests a node answers in the time that it works.
type rates struct {
	best              perHour // of the windows that have ended
	batches, requests int     // of the present window
	took              time.Duration
}

func (r *rates) add(n int, took time.Duration) {
	r.batches, r.requests, r.took = r.batches+1, r.requests+n, r.took+took
	if r.batches == rateWindow {
		*r = rates{best: max(r.best, rate(r.requests, r.took))}
	}
}

// peak returns the best rate of a window, or that of the first one so far; 0 if there was no batch.
func (r *rates) peak() perHour {
	if r.best == 0 && r.batches > 0 {
		return rate(r.requests, r.took)
	}
	return r.best
}

// perHour is a rate of requests.
type perHour int64

func rate(n int, in time.Duration) perHour { return perHour(time.Duration(n) * time.Hour / in) }

// budget is at least two round trips. Otherwise a node that is distant for its timeout would get one request
// at a time, however many it can take. An hour is no limit in practice, and keeps the products from overflowing.
func (b *batchSize) budget() time.Duration {
	return min(max(budgetOf(b.timeout), 2*b.roundTrip), time.Hour)
}

// planned returns the budget that a batch of n requests may use up; 0 if it could not have been smaller.
func (b *batchSize) planned(n int) time.Duration {
	if n <= b.least {
		return 0
	}
	return budgetOf(b.timeout)
}
