package mysql

import (
	"errors"
	"fmt"
	"io"

	"driftlock/sim/internal/usercode/sql/mysql/wire"
	"driftlock/sim/internal/usercode/sql/sqlhost"
)

// This file answers the queries of checks. Each has a new session, so it leaves nothing behind.

func (s *server) Check(sql string) ([][]string, error) {
	c, b, err := s.openProbe(sqlhost.CheckSlot, s.databaseOfChecks())
	if err != nil {
		return nil, err
	}
	defer s.End([]*sqlhost.Backend{b})
	if err := c.exec("SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED, READ ONLY; " + seedOf(1<<40)); err != nil {
		return nil, err
	}
	s.run.note(s.sql.Read(sql))
	rows, err := c.query(sql)
	if refusal, ok := errors.AsType[*wire.ServerError](err); ok && refusal.IsOfComputer() {
		err = fmt.Errorf("%w: %w", sqlhost.ErrComputer, err)
	}
	return rows, err
}

// openProbe opens a session of the simulator's own that takes turns. A query that would wait returns sqlhost.ErrWaits.
func (s *server) openProbe(slot int, database string) (*client, *sqlhost.Backend, error) {
	b, err := s.Connect(slot, 0, 0)
	if err != nil {
		return nil, nil, err
	}
	c, err := logIn(&turnConn{Backend: b}, database)
	if err != nil {
		s.End([]*sqlhost.Backend{b})
		return nil, nil, err
	}
	return c, b, nil
}

// A turnConn is a connection whose reads give its backend a turn.
type turnConn struct {
	*sqlhost.Backend
	said []byte
}

func (c *turnConn) Write(b []byte) (int, error) {
	c.Unsent = append(c.Unsent, b...)
	return len(b), nil
}

func (c *turnConn) Read(b []byte) (int, error) {
	if len(c.said) == 0 {
		c.said = c.Resume()
	}
	n := copy(b, c.said)
	switch c.said = c.said[n:]; {
	case n > 0:
		return n, nil
	case hasDied(c.Backend):
		return 0, sqlhost.ErrDied
	case c.Exited:
		return 0, io.EOF
	}
	return 0, sqlhost.ErrWaits
}

func (*turnConn) Close() error { return nil }

// hasDied reports whether a thread has ended with its whole server.
func hasDied(b *sqlhost.Backend) bool { return b.Exited && b.ID != 0 }
