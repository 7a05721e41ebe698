package space

import (
	"driftlock/clock"
	"driftlock/sim/scenario"
)

// A Settings has the settings of one.
type Settings struct {
	IsService                                  bool
	HasTTL, HasRecovery, HasOffsets, HasBuffer bool
	Skew, Step                                 *clock.Duration // nil: not set

	// Allows reports whether a class of faults can happen.
	Allows func(class string) bool

	// Asks reports whether With has added a class of faults.
	Asks func(class string) bool

	// Asked has the classes that were given to With, and Hosts the names that were given to Hosts.
	Asked, Hosts []string

	// IsBeyondDrift reports whether a fault makes a clock faster or slower than the test's Drift allows.
	IsBeyondDrift func(scenario.Fault) bool

	// MostClients is the largest number of clients that a scenario can have.
	MostClients int

	// AllowsAimed reports whether a kind of aimed fault can happen.
	AllowsAimed func(scenario.AimedKind) bool

	// IsCalm says that the space has no faults at all.
	IsCalm bool

	// Survivors is how many clients must be up in the end; 0: not set.
	Survivors int

	// LosesData says that the test has asked for failovers, evictions or flushes.
	LosesData bool

	// HostsEnd says that hosts may crash and start again.
	HostsEnd bool

	// ShortestPause and LongestPause bound the pause of a client. Without pauses, both are 0.
	ShortestPause, LongestPause clock.Duration

	// Missing returns the classes that With has asked for, and that a scenario lacks.
	Missing func(sc *scenario.Scenario) []string

	// StillHas reports whether a saved scenario is of the space, but for its aimed faults. Calm is the calmest of the space.
	StillHas func(saved, calm scenario.Scenario) bool

	// Lengthen returns a scenario whose faults may go on until some time, unless a setter or an edit fixes its length.
	Lengthen func(sc scenario.Scenario, faultsEnd clock.Duration) scenario.Scenario
}

// A ClockDrawer is a Drawer that wants the clocks at the limits of the space.
type ClockDrawer interface{ Clocks() Clocks }

// Clocks name the machine at one limit. All others are at the opposite one. "" leaves the rates, or the offsets, alone.
type Clocks struct {
	Slow          string
	Behind, Ahead string // only if the space has a Skew or Offsets
}

// AskedTTL is the label with which a space draws the number of one of the TTLs that were given to Fit.
const AskedTTL = "ttl.asked"
