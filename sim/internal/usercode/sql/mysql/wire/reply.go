package wire

import (
	"fmt"
	"strings"

	"driftlock/sim/internal/usercode/sql/sqltext"
)

// A Status has the flags with which a server ends each result.
type Status uint16

const (
	inTransaction Status = 1 << 0
	autocommit    Status = 1 << 1
	moreResults   Status = 1 << 3
	noEscapes     Status = 1 << 9 // the SQL mode has NO_BACKSLASH_ESCAPES
)

// A Reply reads the packets that answer one command. The zero Reply is for a login or a query.
type Reply struct {
	KeepsRows bool
	Rows      [][]string // of all results, if it keeps them
	Err       *ServerError

	command byte
	results []result
	status  []byte // the last flags, in their packet; nil if there are none

	// These are for the result that is being read.
	columns      int
	types        []valueType
	inRows       bool
	current      result
	wantsFile    bool // the server waits for the data of a LOAD DATA LOCAL
	skipped      int  // packets that are still to come
	statementID  uint64
	placeholders int
}

// A result is that of one statement of SQL.
type result struct {
	hasRows bool
	count   int            // of the rows that it has returned, or else changed
	shown   []string       // the first rows
	lastRow sqltext.Values // of those
}

func (r result) String() string {
	switch {
	case !r.hasRows:
		return fmt.Sprint(r.count, " changed")
	case r.count == 1:
		return strings.Join(append([]string{"1 row"}, r.shown...), " ")
	}
	return strings.Join(append([]string{fmt.Sprint(r.count, " rows")}, r.shown...), " ")
}

// Receive notes a packet of the server, and reports whether it is the last.
func (x *Reply) Receive(p Packet) (isLast bool) {
	const longestEOF = headerLength + 8
	r := p.body()
	switch isEOF := p.first() == markEOF && len(p) <= longestEOF; {
	case p.first() == markError:
		x.Err = readError(r)
		return true
	case x.skipped > 0:
		x.skipped--
		return x.skipped == 0
	case x.command == comPrepare:
		return x.receivePrepared(r)
	case x.columns == 0 && p.first() == markOK:
		r.take(1)
		x.current.count = r.length()
		r.length() // the last insert ID
		return x.endResult(r)
	case isEOF && x.columns > 0 && !x.inRows:
		x.inRows = true
	case isEOF:
		r.take(3) // the mark and the number of warnings
		return x.endResult(r)
	case x.columns == 0 && p.first() == markFile:
		x.wantsFile = true
	case x.columns == 0:
		const most = 1 << 16
		x.columns, x.current.hasRows = min(max(r.length(), 0), most), true
	case !x.inRows:
		x.types = append(x.types, readColumn(r))
	default:
		x.receiveRow(r)
	}
	return false
}

func (x *Reply) receivePrepared(r reader) (isLast bool) {
	r.take(1)
	x.statementID = r.number(4)
	columns := int(r.number(2))
	x.placeholders = int(r.number(2))
	x.skipped = columns + min(1, columns) + x.placeholders + min(1, x.placeholders) // each list ends with an EOF
	return x.skipped == 0
}

// endResult is given the rest of a packet, from its status.
func (x *Reply) endResult(r reader) (isLast bool) {
	x.status, x.results = r.take(2), append(x.results, x.current)
	x.current, x.columns, x.types, x.inRows = result{}, 0, nil, false
	return x.lastStatus()&moreResults == 0
}

func (x *Reply) lastStatus() Status { return Status(new(reader(x.status)).number(2)) }

func readColumn(r reader) valueType {
	const names, unsigned = 6, 1 << 5
	for range names {
		r.text()
	}
	r.take(7) // a length, the collation and the width
	return valueType{byte(r.number(1)), r.number(2)&unsigned != 0}
}

func (x *Reply) receiveRow(r reader) {
	const shownRows = 3
	x.current.count++
	switch {
	case x.KeepsRows:
		x.Rows = append(x.Rows, x.readRow(r))
	case x.current.count <= shownRows:
		x.current.lastRow = list(x.readRow(r))
		x.current.shown = append(x.current.shown, x.current.lastRow.String())
	case x.current.count == shownRows+1:
		x.current.shown = append(x.current.shown, "…")
	}
}

func (x *Reply) readRow(r reader) (values []string) {
	const unusedBits = 2
	var nulls []byte
	if x.command == comExecute {
		r.take(1)
		nulls = r.take((len(x.types) + unusedBits + 7) / 8)
	}
	for i, t := range x.types {
		switch {
		case x.command != comExecute:
			values = append(values, r.textValue())
		case hasBit(nulls, i+unusedBits):
			values = append(values, null)
		default:
			values = append(values, r.binaryValue(t))
		}
	}
	return values
}

// text returns the reply for a trace.
func (x *Reply) text(s *sqltext.Statement) string {
	var texts []string
	for i, r := range x.results {
		if r.hasRows || r.count > 0 || i < len(s.Parts) && s.Parts[i].ChangesRows() {
			texts = append(texts, r.String())
		} else {
			texts = append(texts, "done")
		}
	}
	if x.Err != nil {
		texts = append(texts, sqltext.Abridge(x.Err.Error()))
	}
	return sqltext.Some(texts)
}

// AsCommitted changes the reply to a statement in a transaction into that which it gets with autocommit.
func AsCommitted(request Packet, reply []byte) []byte {
	x := Reply{command: byte(request.first())}
	var all []byte
	for _, p := range new(Stream).Add(reply) {
		if x.Receive(p) && x.Err == nil && len(x.status) == 2 {
			le.PutUint16(x.status, uint16(x.lastStatus()&^inTransaction|autocommit))
		}
		all = append(all, p...)
	}
	return all
}
