package mysql

import (
	"errors"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"

	"driftlock/sim/internal/usercode/sql/mysql/wire"
	"driftlock/sim/internal/usercode/sql/sqlhost"
	"driftlock/sim/internal/usercode/sql/sqltext"
)

// A session gives the packets of a connection to its thread, each when the last has been answered. It adds statements of
// its own, for the seed and for late commits. Its methods are called within sqlhost.Host.Do.
type session struct {
	*sqlhost.Session
	server *server
	plugin string             // for authentication
	talk   *wire.Conversation // with the thread

	in       wire.Stream
	hasLogin bool
	hungUp   bool
	queue    []request
	current  request // that the thread is answering

	out       []byte // for the client
	held      []byte // the reply to a statement whose commit is late
	heldFor   wire.Packet
	heldCount int // how many rows that statement has changed, until the next one
}

// A request is a packet for the thread.
type request struct {
	wire.Packet
	use       use
	isPlanned bool
	after     <-chan struct{} // if it commits late
}

// A use says what becomes of a reply.
type use int

const (
	passed   use = iota // to the client
	dropped             // the request is the session's own
	held                // until the commit
	releases            // the request is the session's own, and commits; the client gets the held reply
)

func own(sql string, use use) request {
	return request{Packet: wire.NewQuery(sql), use: use, isPlanned: true}
}

func (s *server) Attend(h *sqlhost.Host, conn net.Conn) {
	var c *session
	if h.Do(func() { c = s.open(h, conn) }); c != nil {
		c.Receive(c.take)
	} else {
		conn.Close()
	}
}

func (s *server) open(h *sqlhost.Host, conn net.Conn) *session {
	opened, err := h.Open(conn)
	switch {
	case errors.Is(err, sqlhost.ErrDown):
		conn.Write(wire.NewRefusal(1053, "Server shutdown in progress"))
	case errors.Is(err, sqlhost.ErrFull):
		conn.Write(wire.NewRefusal(1040, "Too many connections"))
	}
	if err != nil {
		return nil
	}
	c := &session{Session: opened, server: s, talk: wire.NewConversation(s.sql)}
	c.Run = c.run
	for _, greeting := range new(wire.Stream).Add(c.Resume()) {
		c.plugin, _ = wire.ReadGreeting(greeting) // or it is an error for the client
		c.receive(greeting)
	}
	c.advance()
	return c
}

// take queues the packets of the client.
func (c *session) take(b []byte, hungUp bool) (leaves bool) {
	for _, p := range c.in.Add(b) {
		if c.hasLogin {
			c.queue = append(c.queue, request{Packet: p})
		} else if !c.logIn(p) {
			hungUp = true
			break
		}
	}
	c.hungUp = hungUp
	c.advance()
	return hungUp
}

// logIn queues a login as root, and reports whether the client's can be taken.
func (c *session) logIn(p wire.Packet) bool {
	login, err := wire.ReadLogin(p)
	if err != nil {
		return false
	}
	if login.Database, err = c.server.databaseFor(login.Database); err != nil {
		c.Host.Refuse(err.Error())
		return false
	}
	c.hasLogin = true
	c.queue = append(c.queue, request{Packet: login.Packet(c.plugin), isPlanned: true}, own(seedOf(c.Seed), dropped))
	return true
}

// run is for a thread that has a signal or an alarm, or whose commit is due.
func (c *session) run() {
	if !c.canSend() { // otherwise a wait_timeout might pass although the client has sent its COMMIT in time
		c.receive(c.Resume())
	}
	c.advance()
}

func (c *session) canSend() bool {
	return len(c.queue) > 0 && c.talk.TakesInput() && !c.IsLate() && !c.Exited
}

// advance sends the thread what it can take, and the client what is there for it.
func (c *session) advance() {
	for c.canSend() {
		switch next := &c.queue[0]; {
		case !next.isPlanned:
			c.plan()
		case next.after != nil:
			c.AwaitCommit(next.after)
			next.after = nil
		default:
			c.current, c.queue = *next, c.queue[1:]
			c.send()
		}
	}
	if c.hungUp && len(c.queue) == 0 && !c.Exited { // a thread that is at work learns that only later, as in production
		c.hungUp = false
		c.HangUp()
		if c.talk.TakesInput() {
			c.receive(c.Resume())
		}
	}
	if hasDied(c.Backend) {
		c.Host.Fail(sqlhost.ErrDied)
	}
	if c.IsLate() {
		c.Wake = sqlhost.Never
	}
	c.Pass(c.out)
	c.out = nil
	c.server.judge.follow(c)
}

func (c *session) send() {
	if call, isCall := c.talk.Sent(c.current.Packet); isCall && !call.Access.IsKnown {
		c.server.run.mayWrite = true
	}
	c.Unsent = append(c.Unsent, c.current.Packet...)
	c.receive(c.Resume())
}

// receive notes what the thread has said.
func (c *session) receive(said []byte) {
	var err *wire.ServerError
	isAnswered := len(c.talk.Answered(said)) > 0
	if isAnswered {
		err = c.talk.LastError()
		c.examine(err)
	}
	switch use := c.current.use; {
	case use == passed, use == releases && err != nil:
		c.out = append(c.out, said...)
	case use == held:
		c.held, c.heldFor, c.heldCount = append(c.held, said...), c.current.Packet, c.talk.LastCount()
	case use == releases && isAnswered:
		c.out = append(c.out, wire.AsCommitted(c.heldFor, c.held)...)
	}
	if c.talk.IsIdle() {
		c.current = request{}
	}
}

const noStatementTime = "MariaDB's max_statement_time cannot be simulated: leave it at 0 in the test, " +
	"or use Oracle's MySQL, whose max_execution_time can"

var (
	statementTime  = regexp.MustCompile(`(?i)\bmax_statement_time\s*:?=\s*[0.]*[1-9?@(]`)
	eventScheduler = regexp.MustCompile(`(?i)\bevent_scheduler\s*:?=\s*['"]?(on|1|true)\b`)
)

// sets reports whether a statement has an assignment to a variable.
func sets(s *sqltext.Statement, assignment *regexp.Regexp) bool {
	return slices.ContainsFunc(s.Parts, func(p sqltext.Part) bool { return p.Verb == "set" }) && assignment.MatchString(s.Line)
}

// examine fails the run for an error that production would not have.
func (c *session) examine(err *wire.ServerError) {
	const statementTimeout = 1969
	switch {
	case err == nil:
	case err.IsOfComputer():
		c.Host.Fail(fmt.Errorf("%w: %w", sqlhost.ErrComputer, err))
	case err.Code == statementTimeout && !c.server.isOracle:
		c.Host.Refuse(noStatementTime)
	}
}

// plan looks at the first request of the queue, which is the client's.
func (c *session) plan() {
	next := &c.queue[0]
	next.isPlanned = true
	s := c.talk.Executes(next.Packet)
	switch {
	case !c.talk.IsFollowed(next.Packet):
		c.refuse("a client has sent a command that cannot be simulated, as for a cursor, a change of user or replication")
	case s == nil || s == sqltext.Ping:
	case !c.server.isOracle && sets(s, statementTime):
		c.refuse(noStatementTime)
	case sets(s, eventScheduler):
		c.refuse("the event scheduler cannot be simulated: leave it off, and let a client execute the statement of each event")
	default:
		c.Host.NoteSQL(s.Call.Text)
		c.server.run.note(s)
		c.BeginRequest()
		c.planCommit(s)
		c.planRowCount(s)
	}
}

func (c *session) refuse(why string) {
	c.queue, c.hungUp = nil, true
	c.Host.Refuse(why)
}

// planCommit makes the commit of the next statement late, if the scenario says so. The server has no hook before a commit.
// So a COMMIT waits here, and a statement that would commit by itself runs without autocommit, which is turned on later.
func (c *session) planCommit(s *sqltext.Statement) {
	next := &c.queue[0]
	switch {
	case len(s.Parts) != 1:
	case s.Parts[0].Verb == "commit" && c.talk.HasWritten():
		next.after = c.CommitIsDue()
	case s.Parts[0].ChangesRows() && c.talk.CommitsEach():
		commit := own("SET autocommit = 1", releases)
		if commit.after = c.CommitIsDue(); commit.after != nil {
			next.use, c.held = held, nil
			c.queue = slices.Concat([]request{own("SET autocommit = 0", dropped), *next, commit}, c.queue[1:])
		}
	}
}

// planRowCount lets ROW_COUNT() see the statement before a late commit, by one that changes as many rows.
func (c *session) planRowCount(s *sqltext.Statement) {
	const create = "CREATE TEMPORARY TABLE IF NOT EXISTS mysql.driftlock_count (n INT) ENGINE = MEMORY"
	const imitation = `INSERT INTO mysql.driftlock_count SELECT n
		FROM JSON_TABLE(CONCAT('[', REPEAT('0,', %d), '0]'), '$[*]' COLUMNS (n INT PATH '$')) j`
	if c.heldCount > 0 && strings.Contains(strings.ToLower(s.Line), "row_count") {
		c.queue = slices.Insert(c.queue, 0, own(create, dropped), own(fmt.Sprintf(imitation, c.heldCount-1), dropped))
	}
	c.heldCount = 0
}
