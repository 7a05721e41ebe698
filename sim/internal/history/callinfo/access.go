package callinfo

import (
	"slices"
	"strings"
)

// Locks is the pseudo-table of all advisory and named locks.
const Locks = "(locks)"

// Everything stands for all keys or tables of a server, as KEYS reads them.
const Everything = "(everything)"

// An Access is what the commands or statements of one call touch. The zero Access is that of a call about which nothing is known.
type Access struct {
	// An UPDATE, a DELETE and a SELECT … FOR UPDATE both read and write their table. A COMMIT or ROLLBACK writes the tables
	// that its transaction has written. A statement that takes or frees an advisory or named lock writes [Locks].
	Reads, Writes Tables

	// IsKnown is false if the call may touch more than those tables, as a procedure, a trigger or a change of the schema may.
	// It is true, and there are no tables, for a call that touches nothing, such as BEGIN, SET or a ping.
	IsKnown bool

	// TakesSessionLock is true for a call such as pg_advisory_lock or GET_LOCK, whose lock may last until its connection ends.
	TakesSessionLock bool
}

// Nothing is the Access of a call that touches nothing.
var Nothing = Access{IsKnown: true}

// With returns the Access of a call that does both.
func (a Access) With(b Access) Access {
	return Access{
		Reads:            a.Reads.With(b.Reads),
		Writes:           a.Writes.With(b.Writes),
		IsKnown:          a.IsKnown && b.IsKnown,
		TakesSessionLock: a.TakesSessionLock || b.TakesSessionLock,
	}
}

// Use adds a key that a Redis command reads, or may write. Too many keys become Everything.
func (a *Access) Use(key string, writes bool) {
	const longest = 4096
	set := &a.Reads
	if writes {
		set = &a.Writes
	}
	if len(set.sorted) > longest {
		*set = Tables{Everything}
	}
	a.IsKnown = true
	if set.sorted != Everything {
		*set = set.With(Tables{key})
	}
}

// Tables are a set of names, in lower case and without their schema or database. The type is no slice, because programs
// compare values of history.Call with ==.
type Tables struct{ sorted string }

const separator = "\x00"

// TablesOf returns the set of some names.
func TablesOf(names ...string) Tables {
	return Tables{strings.Join(slices.Compact(slices.Sorted(slices.Values(names))), separator)}
}

// Names returns the names in order, or nil.
func (t Tables) Names() []string {
	if t.IsEmpty() {
		return nil
	}
	return strings.Split(t.sorted, separator)
}

// IsEmpty reports whether the set has no name.
func (t Tables) IsEmpty() bool { return t.sorted == "" }

// Has reports whether the set has a name.
func (t Tables) Has(name string) bool { return slices.Contains(t.Names(), name) }

// With returns the union of two sets.
func (t Tables) With(other Tables) Tables {
	switch {
	case t.IsEmpty():
		return other
	case other.IsEmpty() || other == t:
		return t
	}
	return TablesOf(append(t.Names(), other.Names()...)...)
}

func (t Tables) String() string { return strings.Join(t.Names(), " ") }
