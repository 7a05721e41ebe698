// Package bubble runs services in the simulator as they are: with goroutines, channels,
// package time, and clients of Redis that connect by themselves. Package simtest has it
// ready for use.
//
// Each run happens in a bubble of package testing/synctest, from the year 2000 on or the Date of its scenario. Process.Clock is the
// clock of the machine, which may be wrong.
//
// Under "go test", package time shows the true time, and goroutines run in parallel. Nothing in a run
// may depend on which is the first, so each waits for its turn before it uses a lock, a connection or a
// resource. A turn begins when all goroutines are blocked, and the order of the turns depends only on
// what they are for. A paused or crashed machine gets no turn, but code that package time wakes runs
// until it needs one.
//
// Under "replay test", each goroutine is on its client's machine: package time shows that machine's
// clocks, one goroutine runs at a time, and none while its machine is stopped. See
// docs/machines.md.
package bubble

import (
	"fmt"
	"testing"

	"driftlock/internal/runtimehook"
	"driftlock/sim/internal/goruntime/callsite"
	"driftlock/sim/internal/run/simerr"
	"driftlock/sim/internal/run/world"
)

// In makes runs happen in bubbles. Each server of the scenario is then a simulated Redis.
func In(t *testing.T) world.Option {
	return world.DrivenBy(func(w *world.World) world.Driver {
		if runtimehook.Enabled() {
			d := &machineDriver{core: core{w: w, t: t}}
			d.driver = d
			return d
		}
		d := &bubbleDriver{core: core{w: w, t: t}}
		d.driver = d
		return d
	})
}

// ErrLeft means that goroutines were left at the end of a run.
var ErrLeft = simerr.ErrLeft

func leftError(stacks string) error {
	left := callsite.WithStacks(nil, stacks)
	left.Err = fmt.Errorf("%w: %s. It waits here", ErrLeft, left.Advice())
	return left
}
