package world

import (
	"fmt"
	"time"

	"driftlock/sim/internal/run/config"
	"driftlock/sim/internal/run/inputs"
)

// A Request is what one machine has sent to another that listens.
type Request struct {
	From      *Process
	Goroutine string // that made it, if that is known
	Step      int    // of its event
	Call      int    // its number in the history, if it takes effect when it is read; otherwise -1

	For    *Request     // that its sender was serving, as a proxy does; nil: none
	Action *inputs.Step // for which its sender was working; nil: none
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
