package simhook

import (
	"time"

	"github.com/jonboulle/clockwork"
)

// Simulated marks the clock of package sim/internal/driver/bubble, which runs the production transport too.
type Simulated interface{ Simulated() }

// IsSimulated reports whether c is such a clock.
func IsSimulated(c clockwork.Clock) bool {
	_, is := c.(Simulated)
	return is
}

// A Derived is a clock of clock.Drifting.
type Derived interface {
	// OnBase returns the base clock, and what that shows when this clock first shows t.
	OnBase(t time.Time) (clockwork.Clock, time.Time)
}
