package redlock

// The policies that say how long a call pauses between two attempts. retry.go has the loop that asks them.

import (
	"time"

	"driftlock/internal/lock/defaults"
)

// A RetryPolicy decides what happens after the n-th attempt (counted from 1) has failed
// with err: whether the lock tries again, and after what pause. The lock draws the pause
// evenly from [least, most], so that two waiters do not keep in step.
//
// Many goroutines call a policy at the same time. It is not asked after a bad argument,
// the end of the context or Close.
//
// A waiter may make an extra attempt during a pause, for example once it has subscribed to the
// key, to be sure that it has missed no release. Unless that attempt gets the lock, it does not
// count for n, and observers get no event Attempted for it.
type RetryPolicy func(n int, err error) (least, most time.Duration, again bool)

// defaultRetry is the backoff between two attempts.
var defaultRetry = Backoff(defaults.ShortestBackoff, defaults.LongestBackoff)

// NoRetry makes one attempt.
func NoRetry() RetryPolicy {
	return func(int, error) (time.Duration, time.Duration, bool) { return 0, 0, false }
}

// Between pauses for a time drawn evenly from [least, most]. If least and most are the same, waiters
// that started together stay in step, and may split the nodes between them every time.
func Between(least, most time.Duration) RetryPolicy {
	return func(int, error) (time.Duration, time.Duration, bool) { return least, most, true }
}

// Backoff draws each pause evenly from zero to a bound, which doubles from first up to
// most ("full jitter"). So waiters spread out, however many there are.
func Backoff(first, most time.Duration) RetryPolicy {
	return func(n int, _ error) (time.Duration, time.Duration, bool) {
		bound := first
		for range n - 1 {
			if bound *= 2; bound <= 0 || bound > most { // 0 or less if it was 0 before, or overflows
				return 0, most, true
			}
		}
		return 0, bound, true
	}
}

// Times returns a policy that is p for at most n attempts. The servers may see more, because a waiter's extra attempt
// counts only if it succeeds: see [RetryPolicy].
//
// That is no time budget. Each release of the key ends the pause, and if another process then wins the race, the attempt
// counts. So on a busy key, all n attempts can be over in a fraction of their pauses. To wait for a certain time, give
// the call's context a deadline instead.
func (p RetryPolicy) Times(n int) RetryPolicy {
	return func(i int, err error) (least, most time.Duration, again bool) {
		if i >= n {
			return 0, 0, false
		}
		return p(i, err)
	}
}

// drawBackoff asks policy p what to do after the n-th attempt has failed with err.
func (c *config) drawBackoff(p RetryPolicy, n int, err error) (wait time.Duration, again bool) {
	least, most, again := p(n, err)
	least = max(least, 0)
	if most > least {
		least += time.Duration(c.rand() % uint64(most-least+1))
	}
	return least, again
}
