package history

import (
	"driftlock/sim/internal/history/callinfo"
	"driftlock/sim/scenario"
)

// Details say more about some events, as data. The hash does not cover them, because it covers those events.

// A Call is something that a client's code has asked of the world outside its machine.
type Call struct {
	// Step is that of the event Sent of a Redis command, which the commands of a pipeline share, or of the event
	// Requested. Of any other call, it is the event with the result.
	Step   int
	At     int64 // the true time at which it began
	Client int
	Name   string // a Redis command or an HTTP method in upper case, or a constant such as scenario.CallWrite
	Key    string // its first key, its address and path, its resource or its section; "" if it has none
	Site   string // the line that made it, such as "lock.go:98": the user's, or else a library's
	Result Result

	Text, Reply string // of a Redis command or a request to another client, as the trace shows them
	Script      string // the SHA-1 of the script that a Redis command runs

	ToPeer bool // it goes to another client or a host
	Nth    int  // of a scenario.CallSend: its number on its connection

	Trip callinfo.Trip `json:"-"` // for reports

	Access callinfo.Access `json:"-"` // of a call to Redis or a SQL store, for the search
}

// IsCommand reports whether the call is a Redis command.
func (c *Call) IsCommand() bool { return c.Text != "" && !c.ToPeer }

// A Result is the kind of answer that a call got, or that a server sent.
type Result uint8

const (
	Unanswered Result = iota
	Succeeded
	Nothing   // nil, 0 or an empty list; a lock or a resource has refused
	Errored   // an error reply
	Postponed // NOSCRIPT, or an error that a fault of the scenario has caused
)

// An Injection is an aimed fault that the run has injected. In the history's Scenario it has become an ordinary fault, or
// rules.
type Injection struct {
	scenario.Aimed     // with the name, key and site of the call, and its time as From
	Index          int // among the aimed faults of the scenario that was run
	Step           int // the last event before it
}

// Remains are what was left in Redis and where the code waited, when a recovery or a shutdown was judged.
type Remains struct {
	At          int64
	Keys, Waits []string
}

// A KeyChange is what a Redis server has under a key after a command or a fault has changed it. Events tell only of locks.
type KeyChange struct {
	Step    int // the last event before it
	At      int64
	Node    int
	Key     string
	Content string // such as `= "7"` or "is a hash"; "": the key is gone
	Expires int64  // a millisecond of the server's wall clock, or lockop.Forever
}

// A Gap is something that the code has asked for, and that the simulator lacks.
type Gap struct {
	Step int // of the event Noted that tells of it
	Kind GapKind
	Name string
}

// A GapKind says what a Gap names.
type GapKind uint8

const (
	// Unsimulated is a command, option or Lua function. Commands are in upper case, with their subcommand or option
	// after a space ("CLIENT PAUSE"). Lua's names are as a script has them ("cmsgpack.pack").
	Unsimulated GapKind = iota + 1

	// UnknownAddress is an address that the code has dialled, such as "db:5432".
	UnknownAddress

	// ClosedPort is an address of a simulated machine at which nothing listened.
	ClosedPort
)

// CallOf returns the call that an event belongs to, or nil. Of a pipeline it is the first with the event's key.
func (h *History) CallOf(e *Event) (found *Call) {
	for i := range h.Calls {
		call := &h.Calls[i]
		switch own := h.Event(call.Step); {
		case own == *e, own.Kind == Fenced && e.Kind == Granted && own.Owner == e.Owner:
			return call
		case e.Kind != Executed || !call.IsCommand() || own.Client != e.Client || own.Nth != e.Nth:
		case h.Scenario.Server(int(own.Node)) != int(e.Node):
		case call.Key == h.Text(e.Key):
			return call
		case found == nil:
			found = call
		}
	}
	return found
}
