// Package suspend lets clock.Boottime follow a simulated machine without importing the simulator.
package suspend

import "time"

// A Machine is a simulated computer that may be suspended.
type Machine interface {
	// Suspended returns for how long it has been suspended so far.
	Suspended() time.Duration

	// Awake returns for how much of the next d it will not be suspended.
	Awake(d time.Duration) time.Duration
}

// Current returns the caller's machine, or nil. Only a test that "replay test" has built replaces it.
var Current = func() Machine { return nil }
