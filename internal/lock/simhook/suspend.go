package simhook

import "time"

// A Machine is a simulated computer that may be suspended. clock.Boottime follows it.
type Machine interface {
	// Suspended returns for how long it has been suspended so far.
	Suspended() time.Duration

	// Awake returns for how much of the next d it will not be suspended.
	Awake(d time.Duration) time.Duration
}

// CurrentMachine returns the caller's machine, or nil. Only a test that "replay test" has built replaces it.
var CurrentMachine = func() Machine { return nil }
