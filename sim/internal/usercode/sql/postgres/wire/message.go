// Package wire reads and writes the messages of PostgreSQL's protocol, and tells the simulator what a connection says.
package wire

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"regexp"
	"strconv"
)

// A Message has its kind, its length and its body.
type Message []byte

const headerLength = 5

// These kinds of message come from a client.
const (
	Query        = 'Q'
	Parse        = 'P'
	Bind         = 'B'
	Describe     = 'D'
	Execute      = 'E'
	Sync         = 'S'
	FunctionCall = 'F'
	Terminate    = 'X'
)

// These come from a server.
const (
	Parsed         = '1'
	BackendKey     = 'K'
	Ready          = 'Z'
	Error          = 'E'
	Row            = 'D'
	CopyIn         = 'G'
	Complete       = 'C'
	Suspended      = 's'
	EmptyQuery     = 'I'
	ParameterTypes = 't'
	ColumnTypes    = 'T'
	NoColumns      = 'n'
)

// New returns a message.
func New(kind byte, body string) Message {
	return append(binary.BigEndian.AppendUint32([]byte{kind}, uint32(len(body)+4)), body...)
}

// NewQuery returns a simple query.
func NewQuery(sql string) Message { return New(Query, sql+"\x00") }

// NewCopy returns the answer to CopyIn: the rows, and their end.
func NewCopy(rows string) []byte { return append(New('d', rows), New('c', "")...) }

// NewFatal returns the error with which a server ends a connection.
func NewFatal(code, text string) Message {
	return New(Error, "SFATAL\x00VFATAL\x00C"+code+"\x00M"+text+"\x00\x00")
}

func (m Message) Kind() byte { return m[0] }

func (m Message) body() *reader { return &reader{m[headerLength:]} }

// A Stream collects bytes until they are whole messages.
type Stream struct{ rest []byte }

// Add returns the messages that some more bytes complete.
func (s *Stream) Add(b []byte) (whole []Message) {
	for s.rest = append(s.rest, b...); len(s.rest) >= headerLength; {
		n := 1 + max(4, int(binary.BigEndian.Uint32(s.rest[1:])))
		if n > len(s.rest) {
			break
		}
		whole, s.rest = append(whole, s.rest[:n:n]), s.rest[n:]
	}
	return whole
}

// SQL returns the text of a Query or a Parse, and otherwise "".
func (m Message) SQL() string {
	switch r := m.body(); m.Kind() {
	case Parse:
		r.text()
		return r.text()
	case Query:
		return r.text()
	}
	return ""
}

// AsksForReady reports whether the server answers a message of a client with Ready.
func (m Message) AsksForReady() bool {
	return m.Kind() == Query || m.Kind() == Sync || m.Kind() == FunctionCall
}

// InTransaction is for a Ready.
func (m Message) InTransaction() bool { return string(m.body().take(1)) != "I" }

// WithKey returns a BackendKey with another secret.
func (m Message) WithKey(secret uint32) Message {
	return New(BackendKey, string(binary.BigEndian.AppendUint32(bytes.Clone(m.body().take(4)), secret)))
}

var transactionID = regexp.MustCompile(`( on | of )(virtual )?transaction [0-9/]+`)

// WithoutTransactionIDs returns an Error with 0 for each transaction ID, if it reports a deadlock. The IDs depend on
// earlier runs, and so does the length of a virtual one.
func (m Message) WithoutTransactionIDs() Message {
	const deadlock = "40P01"
	if e := m.Err(); e.Code != deadlock || e.isImitated() {
		return m
	}
	return New(Error, transactionID.ReplaceAllString(string(m[headerLength:]), "${1}${2}transaction 0"))
}

// A ServerError is the content of an Error.
type ServerError struct {
	Severity, Code, Text string
	Position             int    // of the character in the query, from 1; 0: unknown
	routine              string // of the server, that has raised it
}

// isImitated reports whether the test's own PL/pgSQL has raised the error.
func (e *ServerError) isImitated() bool { return e.routine == "exec_stmt_raise" }

// IsOfComputer reports whether the server lacks disk space, memory or file descriptors, or has had an I/O error.
func (e *ServerError) IsOfComputer() bool {
	const diskFull, resources, memory, io = "53100", "53000", "53200", "58030"
	switch {
	case e.isImitated():
		return false
	case e.Code == memory:
		return e.Text == "out of memory" // and not of shared memory, whose size is a setting
	}
	return e.Code == diskFull || e.Code == resources || e.Code == io
}

func (e *ServerError) Error() string { return fmt.Sprintf("%s %s: %s", e.Severity, e.Code, e.Text) }

// Err is for an Error.
func (m Message) Err() *ServerError {
	e := new(ServerError)
	for field := range bytes.SplitSeq(m[headerLength:], []byte{0}) {
		if len(field) == 0 {
			continue
		}
		switch value := string(field[1:]); field[0] {
		case 'S':
			e.Severity = value
		case 'P':
			e.Position, _ = strconv.Atoi(value) // or it is unknown
		case 'C':
			e.Code = value
		case 'M':
			e.Text = value
		case 'R':
			e.routine = value
		}
	}
	return e
}

// Rows returns the rows of the answer to a simple query, or its error.
func Rows(answer []Message) (rows [][]string, err error) {
	for _, m := range answer {
		switch m.Kind() {
		case Error:
			return nil, m.Err()
		case Row:
			var row []string
			for _, value := range m.body().values() {
				row = append(row, decode(value, textFormat, 0))
			}
			rows = append(rows, row)
		}
	}
	return rows, nil
}

// A reader takes a body apart. Beyond its end, it returns zeros.
type reader struct{ rest []byte }

func (r *reader) take(n int) (b []byte) {
	n = min(n, len(r.rest))
	b, r.rest = r.rest[:n], r.rest[n:]
	return b
}

func (r *reader) number(size int) (n int) {
	for _, digit := range r.take(size) {
		n = n<<8 | int(digit)
	}
	return n
}

// numbers reads a count, and as many numbers.
func (r *reader) numbers(size int) (list []int) {
	for range r.number(2) {
		list = append(list, r.number(size))
	}
	return list
}

func (r *reader) text() string {
	text, rest, _ := bytes.Cut(r.rest, []byte{0})
	r.rest = rest
	return string(text)
}

// values reads a count, and as many values. NULL is nil.
func (r *reader) values() (list [][]byte) {
	for range r.number(2) {
		var value []byte
		if length := int32(r.number(4)); length >= 0 {
			value = append([]byte{}, r.take(int(length))...)
		}
		list = append(list, value)
	}
	return list
}
