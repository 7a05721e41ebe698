package history

// Details say more about some events, as data. The hash does not cover them, because it covers those events.

// A Command is a Redis command that a client has sent over a connection of its own.
type Command struct {
	Step int    // of the event Sent; the commands of a pipeline share it
	Name string // in upper case, such as "SET"
	Key  string // its first key; "" if it has none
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
	// after a space ("CLIENT PAUSE"). Lua's names are as a script has them ("struct.pack").
	Unsimulated GapKind = iota + 1

	// UnknownAddress is an address that the code has dialled, such as "db:5432".
	UnknownAddress
)

// AddGap says that the last event tells of a gap, unless the history is closed.
func (h *History) AddGap(kind GapKind, name string) {
	if !h.Closed {
		h.Gaps = append(h.Gaps, Gap{h.Len(), kind, name})
	}
}

// AddCommands says that the last event has sent commands, unless the history is closed.
func (h *History) AddCommands(commands []Command) {
	for _, c := range commands {
		if c.Step = h.Len(); !h.Closed {
			h.Commands = append(h.Commands, c)
		}
	}
}
