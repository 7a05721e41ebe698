// Not simulated: a stop changes nothing in a run.

// Package debugger stops a run in the debugger that is attached to the process.
package debugger

import (
	"errors"
	"os"
	"runtime"
	"strconv"
	"strings"
	"sync/atomic"
)

// A Break is where a run stops: at the step with that number, or at one of these.
type Break int

const (
	Nowhere    Break = 0
	FirstFault Break = -1
)

// Set reads "fault", or the number of a step as a trace shows it.
func (b *Break) Set(text string) error {
	if text == "fault" {
		*b = FirstFault
		return nil
	}
	step, err := strconv.Atoi(strings.TrimPrefix(text, "#"))
	if err != nil || step < 1 {
		return errors.New(`must be "fault", or the number of a step in the trace`)
	}
	*b = Break(step)
	return nil
}

var stops atomic.Int64

// Stops returns how often runs have got to their break.
func Stops() int64 { return stops.Load() }

// Pass stops if the run has got to its break for the first time.
func (b *Break) Pass(at Break) {
	if *b == at && at != Nowhere {
		*b = Nowhere
		stops.Add(1)
		stop()
	}
}

// stop is also the function for a breakpoint, on systems where IsAttached cannot tell.
//
//go:noinline
func stop() {
	if IsAttached() {
		runtime.Breakpoint() // Your code is further up: type "stack", and then "frame N".
	}
}

// IsAttached reports whether Linux says that this process is traced.
func IsAttached() bool {
	status, _ := os.ReadFile("/proc/self/status")
	_, tracer, known := strings.Cut(string(status), "TracerPid:\t")
	return known && !strings.HasPrefix(tracer, "0")
}
