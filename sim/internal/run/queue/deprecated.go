package queue

import "math"

// Next returns the time of the first event, or math.MaxInt64 if there is none.
//
// Deprecated: Use [Queue.Len] and [Queue.First].
func (q *Queue) Next() int64 {
	if q.Len() == 0 {
		return math.MaxInt64
	}
	return q.First().At
}
