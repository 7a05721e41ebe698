package event

import "time"

// Unchecked is what a run's verdict could not show about the leases that the code has reported with Process.Holds.
type Unchecked struct {
	// UnseenKey is the first key for which no lease was found on any server, or "".
	UnseenKey string

	// OverstatedKey is the key of the deadline that lay furthest beyond the expiry of its keys, or "". Excess is how far.
	OverstatedKey string
	Excess        time.Duration
}

// UncheckedBy returns what a verdict has left unchecked. Package verdict sets it.
var UncheckedBy func(Verdict) Unchecked
