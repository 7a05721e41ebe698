package search

import (
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/outcome"
)

// Repeat runs the last scenario that has passed twice more, and notes in the coverage if the two runs differ. Its first run
// does not count, because libraries set themselves up on first use. It returns a failure of those runs, or nil.
func (s *Search) Repeat() *outcome.Outcome {
	if s.passed == nil || !s.judge.HasWorkload() {
		return nil
	}
	s.repeatFirst()
	var histories [2]*history.History
	for i := range histories {
		o := s.judge.Rule(*s.passed, judge.Aimed, judge.How{}).Final
		if s.isNewFailure(o) {
			return o
		}
		histories[i] = o.History
	}
	s.Coverage.Limits.DiffersAt = history.FirstDifference(histories[0], histories[1])
	return nil
}
