// Package simerr has the errors of a run that several packages need.
package simerr

import (
	"errors"
	"fmt"
)

// ErrLeft means that goroutines were left at the end of a run.
var ErrLeft = errors.New("sim: some code never ends")

// ErrStandstill is part of the error of a run in which too much happens at one instant.
var ErrStandstill = errors.New("time stands still")

// An Exit is the value of the failure of a program that has exited with an error in a run without faults. It says how,
// as in "exited with status 1".
type Exit string

// ErrLimit means that code did something that cannot be simulated.
var ErrLimit = errors.New("sim: a limit of the simulator, not a bug in the code")

// ErrOfOtherRun is the ErrLimit of code that uses a channel, timer or WaitGroup of another run. If that belongs to a
// context of the test, the test binary dies as soon as the test cancels the context.
var ErrOfOtherRun = fmt.Errorf("%w", ErrLimit)

// ErrSpinsOnMemory means that a goroutine ran for seconds while another was preempted, as if it were spinning for
// that one. A real machine would have run both, so the run shows nothing.
var ErrSpinsOnMemory = errors.New("a loop spins on memory")

// ErrInterrupted means that a run was ended from outside, by the deadline of the test or by a signal.
var ErrInterrupted = errors.New("sim: the run was interrupted")
