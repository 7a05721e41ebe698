// Not simulated: the stack of a process that panics.

package world

import (
	"fmt"
	"strings"

	"driftlock/clock"
)

// A Panic is the panic of a process. Run passes the value on. The function given to OnPanic gets the
// rest.
type Panic struct {
	Value   any
	Process string // such as "c1/2"; only the client if it was a timer
	Step    int    // the last step before it
	At      int64  // true time in nanoseconds
	Stack   string // of the process
}

// String returns who panicked, when, and the stack.
func (p Panic) String() string {
	return fmt.Sprintf("%s panicked after step %d, true time %v: %v\n%s\n", p.Process, p.Step, clock.Duration(p.At), p.Value, strings.TrimSpace(p.Stack))
}
