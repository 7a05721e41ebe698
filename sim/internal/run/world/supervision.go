package world

import (
	"context"
	"fmt"
	"time"

	"driftlock/sim/internal/run/callsite"
	"driftlock/sim/internal/run/cluster"
	"driftlock/sim/internal/run/config"
	"driftlock/sim/internal/run/inputs"
	"driftlock/sim/internal/run/notes"
)

// A Supervisor is such a driver.
type Supervisor interface {
	// Reserve waits until the run can have the package variables that it needs. Release gives them back to the test, also
	// if the run is stuck.
	Reserve() (release func())

	// Boot is called by the first process of a program, before its workload.
	Boot(p *Process)

	// Begins is told that the calling goroutine is about to run code of a process.
	Begins(c *cluster.Client, p *Process)

	// IgnoresFailure reports whether it is no failure that the calling goroutine ends without returning.
	IgnoresFailure() bool

	// Visit calls f on the driver's goroutine, so that the goroutines that it starts belong to p.
	Visit(p *Process, f func())

	// OnCommit registers a function that says how late a store commits the writes of a call, by its number in the history.
	OnCommit(delay func(caller *Process, call int) time.Duration)

	// Watch registers a function that returns the Watcher of a program, or nil.
	Watch(watch func(*cluster.Client) callsite.Watcher)

	// Stacks returns the stack traces of the goroutines of a client.
	Stacks(c *cluster.Client) string

	// Serving returns the request on which the calling goroutine works with a context, or nil.
	Serving(ctx context.Context) *Request

	// Deadline returns the timer of a context that the calling goroutine has made and that has not ended, or nil. Only a run
	// with a silence knows those.
	Deadline() *notes.Timer

	// Leaks returns the goroutines that have piled up on the clients. It is for the end of the calm time.
	Leaks() []notes.Leak

	// Piles returns the goroutines that the probes of the calm time may have left behind.
	Piles() []notes.Pile

	// Action returns the step of simtest.Repeat for which the calling goroutine works, or nil.
	Action() *inputs.Step

	// TrueTime returns when package time will show t to the caller, or false if it shows the true time.
	TrueTime(t time.Time) (at int64, ok bool)
}

// A Request is what one machine has sent to another that listens.
type Request struct {
	From      *Process
	Goroutine string // that made it, if that is known
	Step      int    // of its event
	Call      int    // its number in the history, if it takes effect when it is read; otherwise -1

	For    *Request     // that its sender was serving, as a proxy does; nil: none
	Action *inputs.Step // for which its sender was working; nil: none
}

// Checks is a driver with connections to Redis.
type Checks interface {
	// BeginsCheck is told that the calling goroutine runs a check of Process.Eventually or Process.Cleanup from now on.
	// It belongs to p, and was registered by author.
	BeginsCheck(p, author *Process)

	// EndsCheck calls record with exclusive access to the world, even if the check's client has crashed. It does not wait.
	EndsCheck(record func())
}

// A Program is what a goroutine on a machine belongs to.
type Program interface {
	OwnsVariables() bool

	// WorksFor makes the calling goroutine, and those that it starts from now on, work for a step. That may be nil.
	WorksFor(step *inputs.Step)

	// DropIdleConnections closes the idle HTTP connections that the program has to clients, as their server might.
	DropIdleConnections()

	// RunMain runs the rest of the program, and does not return.
	RunMain(main func())

	// Store is for a check that reads the store of a host.
	Store(host string) StoreState

	// Commits is for a store that is about to commit writes of the client at a net.Addr. If that is to come late, it returns
	// a channel that is closed when the time has come, and otherwise nil.
	Commits(client fmt.Stringer) <-chan struct{}

	// TimesOut is for a store that is about to execute a statement of the client at a net.Addr. It reports whether a fault
	// makes that statement time out.
	TimesOut(client fmt.Stringer) bool

	// Misused fails the run, without blaming the code under test.
	Misused(message string)
}

// A StoreState is that of a host now.
type StoreState struct {
	Store config.Store // nil: it has none
	Now   time.Time    // by its wall clock
	Down  bool
}

// An Exit says how a program has ended by itself.
type Exit struct {
	How    string // such as "exited with status 1"
	Failed bool
	Stack  []byte // if it has failed
}

// A Stepper is a driver whose code may run for long between two turns of the world's loop, or after the last turn.
type Stepper interface {
	// OnStep registers a function that the driver calls when such code has made progress.
	OnStep(f func())
}
