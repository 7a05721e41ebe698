package batchsize

// How long a batch may take, when locks with different TTLs share a node.

import "time"

// Budget returns how long a batch may take, so that a node that works through it does not look silent.
func Budget(timeout time.Duration) time.Duration { return min(timeout/5*2, time.Hour) }

// FitTimeout keeps batches short enough for the node timeout of a request, as long as its lock may live.
func (w *Window) FitTimeout(now, timeout, ttl time.Duration) {
	if timeout < w.timeout {
		w.limit = max(w.Least, int(time.Duration(w.limit)*Budget(timeout)/max(Budget(w.timeout), 1)))
	}
	if timeout == w.timeout {
		w.inUseUntil = max(w.inUseUntil, now+ttl)
	} else if timeout < w.timeout || now >= w.inUseUntil {
		w.timeout, w.inUseUntil = timeout, now+ttl
	}
}

// Planned returns the budget that a batch of n requests may use up; 0 if it could not have been smaller.
func (w *Window) Planned(n int) time.Duration {
	if n <= w.Least {
		return 0
	}
	return Budget(w.timeout)
}
