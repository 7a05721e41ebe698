package postgres

import (
	"net"
	"regexp"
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
	secret uint32 // for a request to cancel
	alarm  *time.Timer
}

var (
	// lastingState matches SQL after which a backend differs from a new one for good. A custom setting that has been set
	// is empty instead of NULL, and uuidv7 never goes back in time.
	lastingState = regexp.MustCompile(`(?i)\b(set_config|uuidv7|SET\s+(LOCAL\s+|SESSION\s+)?"?\w+\.\w+|LOAD)\b`)

	// maintenance matches SQL that changes more than rows, and fires no event trigger.
	maintenance = regexp.MustCompile(`(?i)\b(ANALY[SZ]E|VACUUM|CLUSTER|REINDEX|ALTER\s+DATABASE|lo_creat|lo_create|lo_from_bytea)\b`)
)

// isOpen reports whether the session still has its backend.
func (c *session) isOpen() bool { return c.host.sessions[c.n] == c }

// greet sends the client what the backend has said when it started.
func (c *session) greet() {
	greeting := make([]wire.Message, len(c.greeting))
	for i, m := range c.greeting {
		if greeting[i] = m; m.Kind() == wire.BackendKey {
			greeting[i] = m.WithKey(c.secret)
		}
	}
	c.pass(greeting)
}

// receive hands messages of the client to the backend, and reports whether more may come.
func (c *session) receive(messages []wire.Message, hungUp bool) (open bool) {
	for _, m := range messages {
		if hungUp = hungUp || m.Kind() == wire.Terminate; m.Kind() == wire.Terminate || !c.isOpen() {
			break
		}
		if sql := m.SQL(); sql != "" {
			c.host.lastSQL.Store(&sql)
			effects := c.host.effectsOf(sql)
			c.used, c.host.changed = c.used || effects.onBackend, c.host.changed || effects.onDatabase
		}
		c.send(m)
	}
	if c.isOpen() && len(c.unsent) > 0 {
		c.run()
	}
	if c.isOpen() && hungUp {
		c.hangUp()
	}
	c.host.runWoken()
	return c.isOpen() && !hungUp
}

// effects are those of a statement that outlast its session, or its run.
type effects struct{ onBackend, onDatabase bool }

// effectsOf remembers its results, because each run sends the same statements, and a match takes as long as one of them.
func (s *Server) effectsOf(sql string) effects {
	const remembered = 1000
	e, known := s.effects[sql]
	if !known {
		if e = (effects{lastingState.MatchString(sql), maintenance.MatchString(sql)}); len(s.effects) < remembered {
			s.effects[sql] = e
		}
	}
	return e
}

// run gives the backend a turn.
func (c *session) run() { c.pass(c.resume()) }

// pass sends the client what the backend has said, in one write, and sets the backend's next alarm.
func (c *session) pass(said []wire.Message) {
	h := c.host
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
		c.release()
	case c.wake != never:
		c.alarm = time.AfterFunc(time.Duration(c.wake-h.memory.mono), func() {
			h.do(func() {
				if c.isOpen() {
					c.run()
					h.runWoken()
				}
			})
		})
	}
}

// hangUp is for a client that is gone. A backend that is at work learns that only afterwards, as in production.
func (c *session) hangUp() {
	if !c.isIdle() {
		c.closeInput()
		c.run()
		return
	}
	if c.conn.Close(); c.alarm != nil {
		c.alarm.Stop()
	}
	c.release()
}

// release ends the session, and keeps its backend for another if that will see no difference.
func (c *session) release() {
	s := c.host.Server
	s.sessions[c.n] = nil
	keeps := !c.used && !c.dismissed && !s.neverPools && s.failure == nil && c.discard()
	if c.hasCrashed() {
		s.fail(errDied)
	}
	if !keeps {
		c.end()
		s.backends[c.n] = nil
	}
}
