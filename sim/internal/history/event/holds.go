package event

import "time"

// Unchecked is what a run's verdict could not show about its leases and critical sections.
type Unchecked struct {
	// UnseenKey is the first key of Process.Holds for which no lease was found on any server, or "".
	UnseenKey string

	// OverstatedKey is the key of the deadline that lay furthest beyond the expiry of its keys, or "". Excess is how far.
	OverstatedKey string
	Excess        time.Duration

	// UnjudgedKey is a key on which a redlock has granted a token that is no lease of the verdict, or "".
	UnjudgedKey string

	// ForeignClockKey is the key of the first lease whose lock has a clock that the test has left unchecked, or "".
	ForeignClockKey string

	// LongKey is zero unless work has run under such a key. Only the test knows whether it has stated the scenario's TTL.
	LongKey LongKey

	// ReapedKey is a named lock key without a TTL that a client has deleted although it was another's, or "".
	ReapedKey string

	Overlaps ExcusedOverlaps
}

// ExcusedOverlaps counts how often code has entered a critical section that was full, and had an excuse.
type ExcusedOverlaps struct {
	Paused   int `json:"paused,omitzero"`    // see rules.PausedSection
	AfterEnd int `json:"after_end,omitzero"` // see rules.SectionAfterEnd
}

// Add adds the overlaps of other runs.
func (e *ExcusedOverlaps) Add(other ExcusedOverlaps) {
	e.Paused += other.Paused
	e.AfterEnd += other.AfterEnd
}

// A LongKey is a named lock key whose TTL is far beyond that of the scenario.
type LongKey struct {
	Name string
	TTL  time.Duration
}
