package tests

import (
	"sync/atomic"
	"time"
)

// A quota should admit one caller.
type quota struct {
	takenAt atomic.Int64
}

// take can be preempted between its check and its note.
func (q *quota) take() bool {
	if q.takenAt.Load() != 0 {
		return false
	}
	q.takenAt.Store(time.Now().UnixNano())
	return true
}

func timestamp() int64 { return time.Now().UnixNano() }
