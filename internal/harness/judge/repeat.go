package judge

import (
	"driftlock/sim/history"
)

// Repeat runs the last scenario that has passed twice more, and notes in the coverage if the two runs differ. Its first run
// does not count, because libraries set themselves up on first use.
func (s *Search) Repeat() {
	if s.passed == nil || !s.code {
		return
	}
	first := s.Try(*s.passed).Keep()
	second := s.Try(*s.passed)
	if first.History != nil && second.History != nil {
		s.Coverage.DiffersAt = history.FirstDifference(first.History, second.History)
	}
}
