// Package racy has mistakes that only a preemption or a tick shows. It is no test file and no part of the simulator, so its
// readings of the clock count as those of a user's code.
package racy

import (
	"sync/atomic"
	"time"
)

// A Quota admits one caller.
type Quota struct{ used atomic.Bool }

// Take calls between after its check, and before it notes the caller.
func (q *Quota) Take(between func()) bool {
	if q.used.Load() {
		return false
	}
	between()
	q.used.Store(true)
	return true
}

// ReadClock reads the clock.
func ReadClock() { _ = time.Now() }

// IsInstant reports whether two readings are the same.
func IsInstant() bool {
	first := time.Now()
	return time.Now().Equal(first)
}
