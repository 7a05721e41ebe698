package postgres

import (
	"errors"
	"fmt"
	"net"
	"slices"

	"driftlock/sim/internal/usercode/sql/postgres/wire"
	"driftlock/sim/internal/usercode/sql/sqlhost"

	"golang.org/x/sys/unix"
)

// A session follows the messages of a connection. Its methods are called within sqlhost.Host.Do.
type session struct {
	*sqlhost.Session
	backend *backend
	in      wire.Stream
}

func (*server) Attend(h *sqlhost.Host, conn net.Conn) {
	if c := greet(h, conn); c != nil {
		c.Receive(c.take)
	} else {
		conn.Close()
	}
}

// greet answers the first packets of a connection, and returns its session or nil.
func greet(h *sqlhost.Host, conn net.Conn) (c *session) {
	packet, err := wire.ReadStartup(conn)
	for ; err == nil && packet.WantsEncryption(); packet, err = wire.ReadStartup(conn) {
		conn.Write([]byte("N"))
	}
	if secret, cancels := packet.Cancels(); err == nil && cancels {
		h.Do(func() { cancel(h, secret) })
	} else if err == nil {
		h.Do(func() { c = open(h, conn, packet.Settings()) })
	}
	return c
}

// secretOf returns what a request to cancel must know. No other session of the run has the same, even after a restart.
func secretOf(c *sqlhost.Session) uint32 { return uint32(c.ID) }

func cancel(h *sqlhost.Host, secret uint32) {
	for _, c := range h.Sessions() {
		if secretOf(c) == secret {
			c.Signal(unix.SIGINT)
		}
	}
	h.RunWoken()
}

func open(h *sqlhost.Host, conn net.Conn, settings wire.Settings) *session {
	opened, err := h.Open(conn)
	switch {
	case errors.Is(err, sqlhost.ErrDown):
		conn.Write(wire.NewFatal("57P03", "the database system is shutting down"))
	case errors.Is(err, sqlhost.ErrFull):
		conn.Write(wire.NewFatal("53300", "sorry, too many clients already"))
	}
	if err != nil {
		return nil
	}
	settings["user"], settings["database"] = role, database
	b, greeting := logIn(opened.Backend, settings)
	if b.isIdle() {
		b.seed(opened.Seed) // it fails only with an exit, which pass sees
	}
	c := &session{Session: opened, backend: b}
	c.Run = func() { c.pass(c.commit(b.resume())) }
	c.pass(c.commit(greeting)) // a trigger on login may write
	return c
}

// take hands the messages of the client to the backend.
func (c *session) take(b []byte, hungUp bool) (leaves bool) {
	executes := false
	for _, m := range c.in.Add(b) {
		if leaves = m.Kind() == wire.Terminate; leaves {
			break
		}
		if sql := m.SQL(); sql != "" {
			c.Host.NoteSQL(sql)
		}
		if m.Kind() == wire.Query || m.Kind() == wire.Execute {
			executes = true
			if c.backend.isIdle() && c.TimesOut() && c.allowsTimeout() {
				m = m.Doomed()
			}
		}
		c.backend.send(m)
	}
	if executes {
		c.BeginRequest()
	}
	if len(c.Unsent) > 0 {
		c.Run()
	}
	if c.IsOpen() && (hungUp || leaves) { // a backend that is at work learns that only afterwards, as in production
		c.backend.closeInput()
		c.Run()
	}
	return leaves
}

// allowsTimeout reports whether the session could get a statement timeout in production. The server's configuration may
// set one there, but the session's own setting overrides that.
func (c *session) allowsTimeout() bool {
	isOff, said := c.backend.hasTurnedOffTimeout()
	c.pass(said)
	return !isOff
}

// commit lets a backend go on that has stopped before a commit, now or when the scenario says. It adds to what that has said.
func (c *session) commit(said []wire.Message) []wire.Message {
	for c.Commits != 0 && !c.IsLate() && !c.Exited {
		if due := c.CommitIsDue(); due != nil {
			c.AwaitCommit(due)
			break
		}
		c.Commits = 0
		said = append(said, c.backend.resume()...)
	}
	return said
}

// pass sends the client what the backend has said, without what depends on earlier runs.
func (c *session) pass(said []wire.Message) {
	for i, m := range said {
		switch {
		case m.Kind() == wire.BackendKey:
			said[i] = m.WithKey(secretOf(c.Session))
		case m.Kind() == wire.Error && m.Err().IsOfComputer():
			c.Host.Fail(fmt.Errorf("%w: %w", sqlhost.ErrComputer, m.Err()))
		case m.Kind() == wire.Error && m.IsOfDoomed():
			said[i] = wire.StatementTimeout()
		case m.Kind() == wire.Error:
			said[i] = m.WithoutTransactionIDs()
		}
	}
	if c.backend.hasCrashed() {
		c.Host.Fail(sqlhost.ErrDied)
	}
	c.Pass(slices.Concat(said...))
}
