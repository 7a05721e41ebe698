// Package scheduler runs the goroutines of a synctest bubble on simulated machines: one goroutine at a
// time, in an order that seeds decide, each with the clocks, randomness and network of its machine.
//
// It needs the hooks that package overlay adds to the runtime; the policy is here. Times are
// nanoseconds of true time since the start of the run, unless they are readings of a clock.
package scheduler

import (
	"errors"
	"os/user"

	"driftlock/internal/runtimehook"
	"driftlock/sim/internal/run/simerr"
)

// ErrLimit means that code did something that cannot be simulated.
var ErrLimit = simerr.ErrLimit

// ErrStandstill means that code runs on and on at one instant.
var ErrStandstill = simerr.ErrStandstill

// ErrSpin means that code waits for its clock in a loop that does not block, and for long.
var ErrSpin = errors.New("the code spins")

func init() {
	if !runtimehook.Enabled() {
		return
	}
	if !runtimehook.Compatible() {
		panic(`the replay command and this module use different versions of Driftlock: run "go tool replay test"`)
	}
	// Database drivers ask for the user. The first call needs cgo, which a machine lacks. Later calls read its cached result.
	user.Current()
}
