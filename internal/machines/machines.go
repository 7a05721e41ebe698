// Package machines runs the goroutines of a synctest bubble on simulated machines: one goroutine at a
// time, in an order that seeds decide, each with the clocks, randomness and network of its machine.
//
// It needs the hooks that package overlay adds to the runtime; the policy is here. Times are
// nanoseconds of true time since the start of the run, unless they are readings of a clock.
package machines

import (
	"errors"
	"runtime"

	"driftlock/internal/suspend"
)

// ErrLimit means that code did something that cannot be simulated.
var ErrLimit = errors.New("sim: a limit of the simulator, not a bug in the code")

// ErrStandstill means that code runs on and on at one instant.
var ErrStandstill = errors.New("time stands still")

// protocol is the version of the interfaces in this file. The replay command may be of another version of
// Driftlock than the test. Raise it, here and in the overlay, whenever they change.
const protocol = 1

// hooks is nil in an ordinary build. The overlay adds these methods to a type of package runtime.
var hooks, _ = any(new(runtime.Frames)).(interface {
	MachineProtocol() int
	MachineHost() any   // what was given to Join, or nil
	NewSimulation() any // the kernel of the caller's bubble
})

// A kernel is the runtime's side of a Scheduler. An id is the number of a goroutine in stack traces.
type kernel interface {
	// NewMachine returns a kernelMachine.
	NewMachine(number int, seed uint64) any
	// Join moves the caller to a machine, or to none. The runtime calls the methods of host.
	Join(machine, host any)
	// TakeWoken returns a goroutine that has become runnable, or the handle 0.
	TakeWoken() (handle uintptr, machine int, rank, id uint64)
	// Resume runs such a goroutine, and returns when all goroutines of the bubble are blocked.
	Resume(handle uintptr)
	// Yield parks the caller as runnable.
	Yield()
	// Busy reports whether another goroutine of the bubble may be running.
	Busy() bool
	// Acquire tells the race detector that the caller comes after all goroutines that are blocked.
	Acquire()
	// Skip sets the bubble's time, unless a timer that belongs to no machine is due by then.
	Skip(unixNano int64) bool
	// Disturbed returns a goroutine that was woken from outside the bubble, or 0.
	Disturbed() (id uint64)
	// Contended visits each goroutine that waits for a mutex, with its machine and that of the holder.
	Contended(visit func(waiter, holder int, id uint64))
	// Goroutines visits each goroutine that has not ended.
	Goroutines(visit func(machine int, id uint64))
}

// A kernelMachine is the runtime's side of a Machine.
type kernelMachine interface {
	SetClocks(wall, mono int64)
	NextTimer() (mono int64) // 0: none; it may be too early
	RunTimers()              // those that are due
}

// Enabled reports whether this binary was built with machines, as "replay test" does.
func Enabled() bool { return hooks != nil }

func init() {
	if !Enabled() {
		return
	}
	if hooks.MachineProtocol() != protocol {
		panic(`the replay command and this module use different versions of Driftlock: run "go tool replay test"`)
	}
	suspend.Current = func() suspend.Machine {
		if m := Current(); m != nil {
			return m
		}
		return nil
	}
}
