package space

// Every random choice of a scenario has a label, such as "c2.start" or "request.delay". With a seed, a choice is a hash of
// the seed and its label. So a space that gains a class of faults keeps its other choices: seed 7 still starts c2 at the same
// time. Under rapid, the labels name the draws in rapid's log.

import (
	"hash/fnv"

	"driftlock/clock"
	"driftlock/sim/internal/base/prng"
)

// A Drawer makes random choices. Seeded makes them from a seed, and package simtest with rapid.
type Drawer interface {
	// Int returns a number from low to high, both included. The label says what it is for.
	// A scenario uses each label once.
	Int(label string, low, high int64) int64
}

// Seeded is the Drawer of a seed.
type Seeded uint64

func (s Seeded) Int(label string, low, high int64) int64 {
	h := fnv.New64a()
	h.Write([]byte(label))
	return prng.Between(prng.Key(uint64(s), prng.Choice, h.Sum64(), 0, 0), low, high)
}

// A ClockDrawer is a Drawer that wants the clocks at the limits of the space.
type ClockDrawer interface{ Clocks() Clocks }

// Clocks name the machine at one limit. All others are at the opposite one. "" leaves the rates, or the offsets, alone.
type Clocks struct {
	Slow          string
	Behind, Ahead string // only if the space has a Skew or Offsets
}

// dice make the usual kinds of choices. In each, a Drawer's lowest number gives the simplest result.
type dice struct{ Drawer }

// happens reports true in n of 8 scenarios.
func (d dice) happens(label string, n int64) bool { return d.Int(label, 0, 7) >= 8-n }

// span returns a duration from low to high, both included.
func (d dice) span(label string, low, high clock.Duration) clock.Duration {
	return clock.Duration(d.Int(label, int64(low), int64(high)))
}

// pick returns the usual value about half of the time, and otherwise one of the others.
func pick[T any](d Drawer, label string, usual T, others ...T) T {
	n := int64(len(others))
	if i := d.Int(label, 0, 2*n); i > n {
		return others[i-n-1]
	}
	return usual
}
