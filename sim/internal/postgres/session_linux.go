package postgres

import (
	"fmt"
	"net"
	"slices"
	"time"

	"driftlock/sim/internal/postgres/wire"
)

// A session is a simulated connection with its backend. Its methods are called within host.do.
type session struct {
	*backend
	host   *host
	n      int // its slot
	conn   net.Conn
	began  int64 // the wall clock at its last request
	isLate bool  // its commit waits for a fault to end
	alarm  *time.Timer
}

// isOpen reports whether the session still has its backend.
func (c *session) isOpen() bool { return c.host.sessions[c.n] == c }

// secret is what a request to cancel must know. No other session of the run has the same, even after a restart.
func (c *session) secret() uint32 { return uint32(c.pid) }

// receive hands messages of the client to the backend, and reports whether more may come.
func (c *session) receive(messages []wire.Message, hungUp bool) (open bool) {
	executes := false
	for _, m := range messages {
		if hungUp = hungUp || m.Kind() == wire.Terminate; m.Kind() == wire.Terminate || !c.isOpen() {
			break
		}
		if sql := m.SQL(); sql != "" {
			c.host.lastSQL.Store(&sql)
		}
		executes = executes || m.Kind() == wire.Query || m.Kind() == wire.Execute
		c.send(m)
	}
	if executes {
		c.began = c.host.memory.beginRequest(c.began)
	}
	if c.isOpen() && len(c.unsent) > 0 {
		c.run()
	}
	if c.isOpen() && hungUp { // a backend that is at work learns that only afterwards, as in production
		c.closeInput()
		c.run()
	}
	c.host.runWoken()
	return c.isOpen() && !hungUp
}

// run gives the backend a turn.
func (c *session) run() { c.pass(c.commit(c.resume())) }

// wakeUp is for a goroutine that has waited. Unless the session has ended meanwhile, it calls before and gives the backend a turn.
func (c *session) wakeUp(before func()) {
	c.host.do(func() {
		if c.isOpen() {
			before()
			c.run()
			c.host.runWoken()
		}
	})
}

// commit lets a backend go on that has stopped before a commit, now or when the scenario says. It adds to what that has said.
func (c *session) commit(said []wire.Message) []wire.Message {
	for c.commits != 0 && !c.isLate && !c.exited {
		if due := c.host.program.Commits(c.conn.RemoteAddr()); due != nil {
			c.isLate = true
			go c.commitAt(due)
			break
		}
		c.commits = 0
		said = append(said, c.resume()...)
	}
	return said
}

func (c *session) commitAt(due <-chan struct{}) {
	select {
	case <-due:
	case <-c.host.ended:
	}
	c.wakeUp(func() { c.commits, c.isLate = 0, false })
}

// pass sends the client what the backend has said, in one write, and sets the backend's next alarm.
func (c *session) pass(said []wire.Message) {
	h := c.host
	for i, m := range said {
		switch {
		case m.Kind() == wire.BackendKey:
			said[i] = m.WithKey(c.secret())
		case m.Kind() == wire.Error && m.Err().IsOfComputer():
			h.fail(fmt.Errorf("%w: %w", errComputer, m.Err()))
		case m.Kind() == wire.Error:
			said[i] = m.WithoutTransactionIDs()
		}
	}
	if c.hasCrashed() {
		h.fail(errDied)
	}
	if out := slices.Concat(said...); len(out) > 0 {
		c.conn.Write(out) // a client that is gone is noticed by its reader
	}
	if c.alarm != nil {
		c.alarm.Stop()
	}
	switch {
	case c.exited:
		c.conn.Close()
		c.close()
		h.sessions[c.n] = nil
	case c.wake != never:
		c.alarm = time.AfterFunc(time.Duration(c.wake-h.memory.mono), func() { c.wakeUp(func() {}) })
	}
}
