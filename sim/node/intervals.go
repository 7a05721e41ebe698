package node

// An Interval is a part of true time, in nanoseconds. It does not include To.
type Interval struct{ From, To int64 }

// Intervals are parts of true time, sorted by From. They may overlap.
type Intervals []Interval

// Contains reports whether true time t is in one of the intervals.
func (s Intervals) Contains(t int64) bool { return s.Skip(t) != t }

// Skip returns the first true time from t on that is in none of the intervals. For example, a machine m handles a
// message that arrives at t at the time m.Paused.Skip(t).
func (s Intervals) Skip(t int64) int64 {
	for _, interval := range s {
		if interval.From <= t && t < interval.To {
			t = interval.To
		}
	}
	return t
}
