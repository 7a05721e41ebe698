// Not simulated: a memo only saves time.

package sqltext

import (
	"sync"
	"sync/atomic"
)

// A memo remembers statements by their text, because code sends the same few again and again. It locks no mutex, which
// would be one of the simulation.
type memo struct {
	statements sync.Map
	added      atomic.Int64
}

// get returns the statement of a text, and calls read unless it remembers that.
func (m *memo) get(text string, read func(string) *Statement) *Statement {
	const longest, most = 16 << 10, 1024
	if statement, known := m.statements.Load(text); known {
		return statement.(*Statement)
	}
	statement := read(text)
	if len(text) > longest {
		return statement
	}
	if m.added.Add(1)%most == 0 {
		m.statements.Clear()
	}
	m.statements.Store(text, statement)
	return statement
}
