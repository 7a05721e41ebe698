package bubble

import (
	"net"
	"os"
	"time"
)

// This file has the deadlines of all kinds of connection.

// monotonic fixes a deadline on the caller's monotonic clock, as package net does. One on a wall clock that has
// stopped would otherwise never come.
func monotonic(deadline time.Time) time.Time {
	if deadline.IsZero() {
		return deadline
	}
	now := time.Now()
	return now.Add(deadline.Sub(now))
}

func hasPassed(deadline time.Time) bool { return !deadline.IsZero() && time.Until(deadline) <= 0 }

// unusable returns why an operation with that deadline fails at once, or nil.
func unusable(closed bool, deadline time.Time) error {
	switch {
	case closed:
		return net.ErrClosed
	case hasPassed(deadline):
		return os.ErrDeadlineExceeded
	}
	return nil
}

// awaitChange waits for one of two channels, of which done may be nil, or for a deadline unless that is zero. The timer
// belongs to the caller, so it follows the same clock as that goroutine's other timers.
func awaitChange(changed, done <-chan struct{}, deadline time.Time) {
	if deadline.IsZero() && done == nil {
		<-changed
		return
	}
	var late <-chan time.Time
	if !deadline.IsZero() {
		timer := time.NewTimer(time.Until(deadline))
		defer timer.Stop()
		late = timer.C
	}
	select {
	case <-changed:
	case <-late:
	case <-done:
	}
}
