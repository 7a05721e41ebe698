package judge

import (
	"driftlock/sim/history"
)

// Repeat runs the last scenario that has passed twice more, and notes in the coverage if the two runs differ. Its first run
// does not count, because libraries set themselves up on first use. It returns a failure of those runs, or nil.
func (s *Search) Repeat() *Outcome {
	if s.passed == nil || !s.code {
		return nil
	}
	defer s.countIn(&s.Coverage.FailedRuns)()
	var histories [2]*history.History
	for i := range histories {
		o := s.Judge.Judge(*s.passed, Aimed).Final.Keep()
		if s.isNewFailure(o) {
			return o
		}
		histories[i] = o.History
	}
	s.Coverage.DiffersAt = history.FirstDifference(histories[0], histories[1])
	return nil
}
