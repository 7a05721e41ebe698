package wire

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"slices"
	"strings"

	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/callinfo"
	"driftlock/sim/internal/run/config"
	"driftlock/sim/internal/usercode/sql/sqltext"
)

// A Conversation follows both directions of one connection. Its calls are the statements that the client executes. A
// handshake, a ping and a preparation that succeeds are none.
type Conversation struct {
	sql            *sqltext.Reader
	startup        []byte // that is not whole yet
	started        bool
	toServer, back Stream

	statements  map[string]*statement
	portals     map[string]*portal
	exchanges   []*exchange // the oldest first; the client is still writing the last
	hasWritten  bool        // in the transaction that is open
	transaction sqltext.Transaction
}

var _ config.Conversation = (*Conversation)(nil)

// NewConversation returns that of a new connection.
func NewConversation(sql *sqltext.Reader) *Conversation {
	return &Conversation{sql: sql, statements: map[string]*statement{}, portals: map[string]*portal{}}
}

type statement struct {
	*sqltext.Statement
	parameters, columns []int // their types, if the client has asked for them
}

// noStatement returns one for a name that the client has not prepared.
func noStatement() *statement { return &statement{Statement: sqltext.Ping} }

// A portal is a statement with its parameters.
type portal struct {
	*statement
	arguments sqltext.Values
	formats   []int // of its columns
}

// An exchange is what lies between two Ready messages.
type exchange struct {
	isCall    bool
	parsed    []*statement // that the server has yet to accept
	described []*statement // whose types are still to come
	executed  []*portal    // whose results are

	rows, replies []string
	result        history.Result
	lastRow       sqltext.Values
	truth         callinfo.Truth // of the first statement

	wrote, rolledBack, isRefused bool
}

// Sent implements config.Conversation. Of several statements in one write, the first names the call.
func (c *Conversation) Sent(b []byte) (call history.Call, isCall bool) {
	var texts []string
	var announced *exchange
	touched := callinfo.Nothing
	for _, m := range c.toServer.Add(c.skipStartup(b)) {
		x := c.exchanges[len(c.exchanges)-1]
		p := c.follow(m, x)
		if p != nil {
			touched = touched.With(c.transaction.Run(p.Statement))
		}
		isStatement := p != nil && (p.Statement != sqltext.Ping || m.Kind() == Query)
		// A write announces at most one exchange, and none that an earlier write has announced.
		belongsToCall := announced == x || announced == nil && !x.isCall
		if isStatement && belongsToCall {
			if announced == nil {
				announced, x.isCall, call = x, true, p.Call
			}
			own := p.CallWith(p.arguments)
			texts = append(texts, own.Text)
			call.Trip.Parameter = cmp.Or(call.Trip.Parameter, own.Trip.Parameter)
		}
		if m.AsksForReady() {
			c.exchanges = append(c.exchanges, new(exchange))
		}
	}
	call.Text, call.Access = sqltext.Some(texts), touched
	return call, announced != nil
}

// skipStartup returns what comes after the packets with which a connection begins.
func (c *Conversation) skipStartup(b []byte) []byte {
	if c.started {
		return b
	}
	c.startup = append(c.startup, b...)
	for {
		r := bytes.NewReader(c.startup)
		packet, err := ReadStartup(r)
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			return nil
		}
		c.startup = c.startup[len(c.startup)-r.Len():]
		if !packet.WantsEncryption() {
			c.started, c.exchanges = true, []*exchange{{}, {}} // the first is the login
			return c.startup
		}
	}
}

// follow notes a message of the client, and returns what it executes, or nil.
func (c *Conversation) follow(m Message, x *exchange) (executed *portal) {
	switch r := m.body(); m.Kind() {
	case Query:
		executed = &portal{statement: &statement{Statement: c.sql.Read(m.SQL())}}
	case Parse:
		name := r.text()
		c.statements[name] = &statement{Statement: c.sql.Read(r.text()), parameters: r.numbers(4)}
		x.parsed = append(x.parsed, c.statements[name])
	case Bind:
		name, p := r.text(), &portal{statement: cmp.Or(c.statements[r.text()], noStatement())}
		formats, values := r.numbers(2), r.values()
		p.arguments = list(values, formats, p.parameters)
		p.formats, c.portals[name] = r.numbers(2), p
	case Describe:
		what, name := string(r.take(1)), r.text()
		described := c.statements[name]
		if p := c.portals[name]; what == "P" && p != nil {
			described = p.statement
		}
		x.described = append(x.described, cmp.Or(described, noStatement()))
	case Execute:
		executed = c.portals[r.text()]
	}
	if executed != nil {
		x.executed = append(x.executed, executed)
	}
	return executed
}

// Answered implements config.Conversation.
func (c *Conversation) Answered(b []byte) (answers []config.Answer) {
	if !c.started { // it refuses encryption
		return nil
	}
	for _, m := range c.back.Add(b) {
		x := c.exchanges[0]
		x.receive(m)
		isFatal := m.Kind() == Error && m.Err().Severity == "FATAL"
		if m.Kind() != Ready && !isFatal {
			continue
		}
		answer := config.Answer{Reply: cmp.Or(sqltext.Some(x.replies), "done"), Result: cmp.Or(x.result, history.Succeeded)}
		answer.Truth = x.truth
		answer.Wrote = x.wrote || x.rolledBack && c.hasWritten
		c.hasWritten = (c.hasWritten || x.wrote) && !isFatal && string(m.body().take(1)) != "I" // which means idle
		answer.IsRefused = x.isRefused
		if !x.isCall && x.isRefused {
			answer.Unannounced = x.refused()
		}
		if x.isCall || answer.Unannounced != nil {
			answers = append(answers, answer)
		}
		c.exchanges = c.exchanges[1:]
		if len(c.exchanges) == 0 {
			c.exchanges = []*exchange{{}}
		}
		// A client that pipelines may already have sent the statements of its next transaction.
		hasSentMore := len(c.exchanges) > 1 || len(c.exchanges[0].executed) > 0
		if m.Kind() == Ready && !m.InTransaction() && !hasSentMore {
			c.transaction.End()
		}
	}
	return answers
}

// refused returns the call of the statement at which the server has stopped, or nil.
func (x *exchange) refused() (call *history.Call) {
	switch {
	case len(x.parsed) > 0:
		call = new(x.parsed[0].Call)
	case len(x.executed) > 0:
		call = new(x.executed[0].CallWith(x.executed[0].arguments))
	default:
		return nil
	}
	call.Access = callinfo.Nothing
	return call
}

// receive notes a message of the server.
func (x *exchange) receive(m Message) {
	const shownRows = 3
	switch r := m.body(); m.Kind() {
	case Parsed:
		x.parsed = x.parsed[min(1, len(x.parsed)):]
	case ParameterTypes:
		if len(x.described) > 0 {
			x.described[0].parameters = r.numbers(4)
		}
	case ColumnTypes, NoColumns:
		if len(x.described) > 0 {
			x.described[0].columns, x.described = columnTypes(r), x.described[1:]
		}
	case Row:
		p := &portal{statement: noStatement()} // as that of a simple query
		if len(x.executed) > 0 {
			p = x.executed[0]
		}
		if len(x.rows) < shownRows {
			x.lastRow = list(r.values(), p.formats, p.columns)
			x.rows = append(x.rows, x.lastRow.String())
		} else if len(x.rows) == shownRows {
			x.rows = append(x.rows, "…")
		}
	case Complete, Suspended, EmptyQuery:
		tag := r.text()
		x.result = history.Succeeded
		if strings.HasSuffix(tag, " 0") { // the tag ends with the number of rows, as in "UPDATE 0"
			x.result = history.Nothing
		}
		changesRows := slices.Contains([]string{"INSERT", "UPDATE", "DELETE", "MERGE"}, sqltext.Verb(tag))
		x.wrote = x.wrote || changesRows && x.result == history.Succeeded
		x.rolledBack = x.rolledBack || tag == "ROLLBACK"
		if tag == "SELECT 1" && len(x.replies) == 0 {
			x.truth = x.lastRow.Truth()
		}
		if rows, selected := strings.CutPrefix(tag, "SELECT "); selected && rows == "1" {
			tag = "1 row"
		} else if selected {
			tag = rows + " rows"
		}
		x.replies, x.rows = append(x.replies, strings.Join(append([]string{tag}, x.rows...), " ")), nil
		x.executed = x.executed[min(1, len(x.executed)):]
	case Error:
		x.replies, x.result = append(x.replies, sqltext.Abridge(m.Err().Error())), resultOf(m.Err())
		x.isRefused = true
	}
}

func columnTypes(r *reader) (oids []int) {
	for range r.number(2) {
		r.text()
		r.take(6) // its table and its number there
		oids = append(oids, r.number(4))
		r.take(8) // size, modifier and format
	}
	return oids
}

// resultOf tells a statement that is wrong, as on a table that is missing, from one that other rows or sessions have refused.
func resultOf(e *ServerError) history.Result {
	const (
		exists      = "42P07 42710 42701 42P06 42723" // code may create what it needs at each start
		wrong       = "42 0A 3F 22 08P01 23502"
		interrupted = "57 25P" // it has not had its chance
	)
	isOf := func(prefixes string) bool {
		return slices.ContainsFunc(strings.Fields(prefixes), func(prefix string) bool { return strings.HasPrefix(e.Code, prefix) })
	}
	switch {
	case isOf(interrupted):
		return history.Postponed
	case isOf(wrong) && !isOf(exists):
		return history.Errored
	}
	return history.Nothing
}
