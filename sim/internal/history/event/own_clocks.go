package event

import (
	"time"

	"driftlock/sim/internal/history"
)

// OwnClocks is what a verdict knows about the locks that have another clock than their machine.
type OwnClocks struct {
	// Drift is true if some lock is on a clock.Drifting. Then the length of a lease does not show its drift factor.
	Drift bool

	// Overrun is the first lease on such a clock that has outlasted its keys, or the zero Overrun.
	Overrun Overrun
}

// An Overrun is a lease that has outlasted its keys.
type Overrun struct {
	Client       string
	Clock        history.TokenClock
	IsDueToClock bool // the clock is slow enough to account for all of the excess

	// Overdue is for how long a token on a foreign clock was seen to be valid after its assumed deadline.
	Overdue time.Duration
}
