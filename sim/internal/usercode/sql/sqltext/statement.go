// Package sqltext reads the text of SQL statements: how a trace shows them, and which tables they touch. It parses no
// further than that needs, so it accepts any text.
package sqltext

import (
	"slices"
	"strings"

	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/callinfo"
	"driftlock/sim/internal/history/event"
)

// A Reader reads the statements that are sent to one server. Several goroutines may use it.
type Reader struct {
	dialect Dialect
	opaque  map[use]bool
	memo    memo
}

// An Opacity tells which uses of a name in the schema touch tables that the statement does not name.
type Opacity string

const (
	WhenCalled  Opacity = "called"  // a function
	WhenRead    Opacity = "read"    // a view, or a table that shares rows with others; also when it is written
	WhenWritten Opacity = "written" // a table with a trigger or a cascade
)

// NewReader returns a reader for a schema. Each row of opaque has a name and its Opacity. What a run adds to the schema
// is not known.
func NewReader(d Dialect, opaque [][]string) *Reader {
	r := &Reader{dialect: d, opaque: map[use]bool{}}
	for _, row := range opaque {
		r.opaque[use{strings.ToLower(row[0]), Opacity(row[1])}] = true
	}
	return r
}

type use struct {
	name string
	how  Opacity
}

// A Statement is the text of one request, which may have several statements of SQL.
type Statement struct {
	Call  history.Call // with its Name, Key and Text; a Transaction tells its Access
	Line  string       // the whole text, without comments
	Parts []Part
}

// A Part is one statement of SQL.
type Part struct {
	Verb string // in lower case
	callinfo.Access
	EndsTransaction bool
}

// ChangesRows reports whether the statement is one that says how many rows it has changed.
func (p Part) ChangesRows() bool { return changingVerbs[p.Verb] }

// Read returns the statement of a text. The caller must not change it.
func (r *Reader) Read(sql string) *Statement { return r.memo.get(sql, r.read) }

func (r *Reader) read(sql string) *Statement {
	line := r.dialect.oneLine(sql)
	if Verb(line) == "" {
		return Ping
	}
	s := &Statement{Line: line, Call: history.Call{Name: Verb(line), Key: r.dialect.shape(line), Text: Abridge(line)}}
	s.Call.Trip.MayTimeOut = !r.dialect.isMySQL && !slices.Contains(instantVerbs, s.Call.Name)
	for _, tokens := range r.dialect.split(sql) {
		s.Parts = append(s.Parts, r.partOf(tokens))
	}
	return s
}

// instantVerbs begin the statements that control a transaction or a session. They wait for no lock and scan no table, so no
// timeout ends them in practice.
var instantVerbs = strings.Fields(`BEGIN START COMMIT END ROLLBACK ABORT SAVEPOINT RELEASE
	SET RESET SHOW DISCARD PREPARE DEALLOCATE CLOSE LISTEN UNLISTEN`)

// Ping is the statement without words, with which drivers ping.
var Ping = &Statement{Call: history.Call{Name: event.Ping, Text: "ping"}}

// A Transaction remembers what the statements of a connection have written since it was last outside a transaction.
type Transaction struct {
	writes    callinfo.Tables
	isUnknown bool
}

// Run notes a statement that is sent, and returns what it touches.
func (t *Transaction) Run(s *Statement) callinfo.Access {
	all := callinfo.Nothing
	for _, part := range s.Parts {
		all = all.With(part.Access)
		t.writes, t.isUnknown = t.writes.With(part.Writes), t.isUnknown || !part.IsKnown
		if part.EndsTransaction {
			all = all.With(callinfo.Access{Writes: t.writes, IsKnown: !t.isUnknown})
		}
	}
	return all
}

// End is for a connection that has answered all its statements, and is in no transaction.
func (t *Transaction) End() { *t = Transaction{} }
