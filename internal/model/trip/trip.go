// Package trip has what a run notes about a request only so that it can be reported. No hash covers that, and neither a
// verdict nor a search rests on it. Package course reads it.
package trip

// A Trip is what became of a request.
type Trip struct {
	Callers string // the lines that have led to that of the call, as callsite.Callers returns them
	Wrote   bool   // Redis or a store has changed data for it, or has committed or rolled back such changes

	// Served is when another client or a host read it, or when a store answered it. Returned is when the sender read the
	// reply. For a Redis command, the events tell both.
	Served, Returned Instant
}

// An Instant is a place in a history. The zero Instant is none.
type Instant struct {
	Step int   // the last event before it
	At   int64 // true time
}

// Happened reports whether there is such an instant.
func (i Instant) Happened() bool { return i.Step > 0 }
