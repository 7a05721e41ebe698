package redlock

import (
	"reflect"
	"slices"

	"github.com/jonboulle/clockwork"
)

// inheritShared returns an option that takes over WithRestartWait(0) and the clock, if all single locks agree on them. It
// must come before the user's options, which override it.
func inheritShared(singles []*Lock) Option {
	if len(singles) == 0 || slices.Contains(singles, nil) {
		return nil // the constructor refuses these
	}
	return func(c *config) {
		first := singles[0]
		allSkipWait, allShareClock := true, true
		for _, single := range singles {
			allSkipWait = allSkipWait && single.restartWait.IsOff()
			allShareClock = allShareClock && isSameClock(single.clock, first.clock)
		}
		if allSkipWait {
			c.restartWait = first.restartWait
		}
		if allShareClock {
			c.clock = first.clock
		}
	}
}

// isSameClock is false for the nil clock of a zero Lock, and for a type of clock on which == would panic.
func isSameClock(a, b clockwork.Clock) bool {
	return a != nil && reflect.ValueOf(a).Comparable() && a == b
}

// inheritFrom returns an option that takes over each setting of a single lock which makes a distributed lock safer, so
// that no safety is lost if an option is passed to the wrong constructor. It must come after the user's options.
//
// A single lock that has a default was not asked to be safer, so the distributed lock may lower that default.
func inheritFrom(single *config) Option {
	return func(c *config) {
		if single.factor != DefaultDriftPPB {
			c.factor = max(c.factor, single.factor)
		}
		if single.buffer != DefaultDriftBuffer {
			c.buffer = max(c.buffer, single.buffer)
		}
		if single.maxHold > 0 && (c.maxHold == 0 || single.maxHold < c.maxHold) {
			c.maxHold = single.maxHold
		}
		if single.restartWait.Wait > c.restartWait.Wait {
			c.restartWait = single.restartWait
		}
		c.minValidity = max(c.minValidity, single.minValidity)
		c.fencing = c.fencing || single.fencing
		c.runIDs = c.runIDs || single.runIDs
		if len(c.bad) == 0 { // the single locks often share their options, and one report is enough
			c.bad = append(c.bad, single.bad...)
		}
	}
}
