// Package unsimulated records in a history what the code asked of a simulated server and only a real one can do.
// Code takes the error reply for an outage, so without the record its test would pass having shown nothing.
package unsimulated

import (
	"slices"
	"strings"

	"driftlock/sim/history"
	"driftlock/sim/node"
)

const prefix = "not simulated: "

// Event returns the event which says that a server lacks the named command, option or Lua function.
func Event(h *history.History, server int, name string) *history.Event {
	return &history.Event{
		Kind: history.Noted, Op: node.OpCommand, Client: -1, Node: int16(server), Proc: -1,
		Note: h.Number(prefix + name),
	}
}

// In returns the distinct names that a run has recorded, in order. Commands are in upper case, with their
// subcommand or option after a space ("CLIENT PAUSE"). Lua's names are as a script has them ("struct.pack").
func In(h *history.History) []string {
	var names []string
	for i := range h.All {
		e := &h.All[i]
		if e.Kind != history.Noted || e.Op != node.OpCommand {
			continue
		}
		name, ok := strings.CutPrefix(h.Text(e.Note), prefix)
		if ok && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// Allowed reports whether a list covers a name. Case does not matter. "CLIENT" covers "CLIENT PAUSE", and "struct"
// covers "struct.pack".
func Allowed(name string, allowed []string) bool {
	return slices.ContainsFunc(allowed, func(a string) bool {
		rest, ok := strings.CutPrefix(strings.ToLower(name), strings.ToLower(a))
		return ok && (rest == "" || rest[0] == ' ' || rest[0] == '.')
	})
}
