package wire

import (
	"cmp"
	"slices"
	"strings"

	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/callinfo"
	"driftlock/sim/internal/run/config"
	"driftlock/sim/internal/usercode/sql/sqltext"
)

// A Conversation follows both directions of one connection. Its calls are the statements that the client executes. A
// handshake and a preparation that succeeds are none.
type Conversation struct {
	sql            *sqltext.Reader
	toServer, back Stream

	isGreeted, hasLogin bool
	statements          map[uint64]*prepared
	exchanges           []*exchange // that the server has not answered, the oldest first
	last                *exchange   // that it has

	status      Status
	hasWritten  bool // in the transaction that is open
	transaction sqltext.Transaction
}

var _ config.Conversation = (*Conversation)(nil)

// NewConversation returns that of a new connection.
func NewConversation(sql *sqltext.Reader) *Conversation {
	return &Conversation{sql: sql, statements: map[uint64]*prepared{}, last: new(exchange)}
}

type prepared struct {
	*sqltext.Statement
	types  []valueType // of its parameters
	isLong []bool      // the parameter has been sent ahead
}

// An exchange is a command and its reply.
type exchange struct {
	Reply
	statement *sqltext.Statement // or nil
	isCall    bool
}

// Sent implements config.Conversation. Of several statements in one write, the first names the call.
func (c *Conversation) Sent(b []byte) (call history.Call, isCall bool) {
	touched := callinfo.Nothing
	for _, p := range c.toServer.Add(b) {
		s, arguments := c.Executes(p), c.arguments(p)
		x := c.follow(p, s)
		if s == nil {
			continue
		}
		touched = touched.With(c.transaction.Run(s))
		if !isCall {
			call, isCall, x.isCall = s.CallWith(arguments), true, true
		}
	}
	call.Access = touched
	call.Access.IsKnown = call.Access.IsKnown && c.status&noEscapes == 0 // the end of a string may have been missed
	return call, isCall
}

// isCommand reports whether the client's next packet is one, and not its login or a part of a file.
func (c *Conversation) isCommand() bool { return c.hasLogin && !c.wantsFile() }

func (c *Conversation) wantsFile() bool { return len(c.exchanges) > 0 && c.exchanges[0].wantsFile }

// Executes returns the statement that a packet executes if the client sends it next, or nil.
func (c *Conversation) Executes(p Packet) *sqltext.Statement {
	if !c.isCommand() {
		return nil
	}
	switch p.first() {
	case comPing:
		return sqltext.Ping
	case comQuery:
		return c.sql.Read(string(p.body()[1:]))
	case comExecute:
		return c.preparedOf(p).Statement
	}
	return nil
}

// IsFollowed reports whether the conversation can follow a packet that the client sends next.
func (c *Conversation) IsFollowed(p Packet) bool {
	const cursorAt = headerLength + 5
	followed := []int{
		comQuit, comInitDB, comQuery, comPing, comSetOption, comResetSession,
		comPrepare, comExecute, comLongData, comClose, comResetStatement,
	}
	opensCursor := p.first() == comExecute && len(p) > cursorAt && p[cursorAt]&1 != 0
	return !c.isCommand() || slices.Contains(followed, p.first()) && !opensCursor
}

// preparedOf is for a command that begins with the ID of a statement.
func (c *Conversation) preparedOf(p Packet) *prepared {
	return cmp.Or(c.statements[statementID(p)], &prepared{Statement: sqltext.Ping})
}

func statementID(p Packet) uint64 { return new(reader(p[headerLength+1:])).number(4) }

// follow notes a packet of the client that executes a statement or nil. It returns its exchange, unless it gets no reply.
func (c *Conversation) follow(p Packet, s *sqltext.Statement) *exchange {
	x := &exchange{statement: s}
	switch command := p.first(); {
	case !c.hasLogin:
		c.hasLogin = true
	case c.wantsFile():
		c.exchanges[0].wantsFile = len(p) > headerLength // an empty packet ends the file
		return nil
	case command == comQuit:
		return nil
	case command == comClose:
		delete(c.statements, statementID(p))
		return nil
	case command == comLongData:
		r := reader(p[headerLength:])
		r.take(5)
		if s, n := c.preparedOf(p), int(r.number(2)); n < len(s.isLong) {
			s.isLong[n] = true
		}
		return nil
	case command == comResetStatement:
		clear(c.preparedOf(p).isLong)
	case command == comPrepare:
		x.command, x.statement = comPrepare, c.sql.Read(string(p.body()[1:]))
	case command == comExecute:
		x.command = comExecute
	}
	c.exchanges = append(c.exchanges, x)
	return x
}

// arguments reads those with which a packet executes a prepared statement, for a trace.
func (c *Conversation) arguments(p Packet) sqltext.Values {
	if !c.isCommand() || p.first() != comExecute || len(c.preparedOf(p).types) == 0 {
		return nil
	}
	s, r := c.preparedOf(p), p.body()
	r.take(10) // the command, the ID, flags and a count
	nulls := r.take((len(s.types) + 7) / 8)
	if hasTypes := r.number(1) == 1; hasTypes {
		for i := range s.types {
			s.types[i] = valueType{byte(r.number(1)), r.number(1) != 0}
		}
	}
	values := make([]string, len(s.types))
	for i, t := range s.types {
		switch {
		case s.isLong[i]:
			values[i] = "…"
		case hasBit(nulls, i):
			values[i] = null
		default:
			values[i] = r.binaryValue(t)
		}
	}
	clear(s.isLong)
	return list(values)
}

// Answered implements config.Conversation.
func (c *Conversation) Answered(b []byte) (answers []config.Answer) {
	for _, p := range c.back.Add(b) {
		if !c.isGreeted {
			c.isGreeted = true
			continue
		}
		if len(c.exchanges) == 0 || !c.exchanges[0].Receive(p) { // without a command, the server says why it closes the connection
			continue
		}
		x := c.exchanges[0]
		c.exchanges, c.last = c.exchanges[1:], x
		answer := c.conclude(x)
		if !x.isCall && x.statement != nil && answer.IsRefused {
			answer.Unannounced = new(x.statement.Call)
			answer.Unannounced.Access = callinfo.Nothing
		}
		if x.isCall || answer.Unannounced != nil {
			answers = append(answers, answer)
		}
	}
	return answers
}

// conclude notes the end of an exchange.
func (c *Conversation) conclude(x *exchange) config.Answer {
	const deadlock = 1213
	if x.status != nil {
		c.status = x.lastStatus()
	}
	if x.Err != nil && x.Err.Code == deadlock { // an error has no status, and this one ends the transaction
		c.status &^= inTransaction
	}
	if n := x.placeholders; x.command == comPrepare && x.Err == nil {
		c.statements[x.statementID] = &prepared{x.statement, make([]valueType, n), make([]bool, n)}
	}
	answer := x.answer()
	wrote := answer.Wrote
	answer.Wrote = wrote || x.isCall && x.statement.Call.Name == "ROLLBACK" && c.hasWritten
	c.hasWritten = (c.hasWritten || wrote) && c.status&inTransaction != 0
	if c.status&inTransaction == 0 && len(c.exchanges) == 0 {
		c.transaction.End()
	}
	return answer
}

func (x *exchange) answer() config.Answer {
	s := cmp.Or(x.statement, sqltext.Ping)
	answer := config.Answer{Reply: x.text(s), IsRefused: x.Err != nil}
	for i, r := range x.results {
		if i == 0 && r.hasRows && r.count == 1 {
			answer.Truth = r.lastRow.Truth()
		}
		changesRows := i < len(s.Parts) && s.Parts[i].ChangesRows()
		// The count is that of the rows returned or, for a result without rows, that of the rows affected.
		countsChanges := changesRows || !r.hasRows && s.Call.Name != "SELECT"
		if countsChanges && r.count > 0 {
			answer.Wrote = true
		}
		answer.Result = history.Succeeded
		if r.count == 0 && (changesRows || r.hasRows) {
			answer.Result = history.Nothing
		}
	}
	if x.Err != nil {
		answer.Result = resultOf(x.Err)
	}
	return answer
}

// resultOf tells a statement that is wrong, as on a table that is missing, from one that other rows or sessions have refused.
func resultOf(e *ServerError) history.Result {
	var (
		exists      = []int{1050, 1060, 1061, 1068, 1091, 1304} // code may create what it needs at each start
		interrupted = []int{1053, 1317, 1927, 3024, 4031}       // it has not had its chance
		wrong       = []int{1046, 1048, 1136, 1153, 1193, 1364, 1366}
	)
	isOfConnection := strings.HasPrefix(e.State, "08") && !slices.Contains(wrong, e.Code)
	isOfWrongClass := strings.HasPrefix(e.State, "42") || strings.HasPrefix(e.State, "22")
	switch {
	case slices.Contains(interrupted, e.Code), isOfConnection:
		return history.Postponed
	case (isOfWrongClass || slices.Contains(wrong, e.Code)) && !slices.Contains(exists, e.Code):
		return history.Errored
	}
	return history.Nothing
}

// IsIdle reports whether the server has answered all commands.
func (c *Conversation) IsIdle() bool { return len(c.exchanges) == 0 }

// TakesInput reports whether the server waits for the client.
func (c *Conversation) TakesInput() bool { return c.IsIdle() || c.wantsFile() }

// LastError returns that of the last command that the server has answered, or nil.
func (c *Conversation) LastError() *ServerError { return c.last.Err }

// LastCount returns how many rows the last statement has changed.
func (c *Conversation) LastCount() int {
	if results := c.last.results; len(results) > 0 {
		return results[len(results)-1].count
	}
	return 0
}

// CommitsEach reports whether the next statement is a transaction of its own.
func (c *Conversation) CommitsEach() bool { return c.status&(autocommit|inTransaction) == autocommit }

// HasWritten reports whether the open transaction has changed rows.
func (c *Conversation) HasWritten() bool { return c.hasWritten }
