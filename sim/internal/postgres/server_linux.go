package postgres

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"driftlock/internal/model/rules"
	"driftlock/sim/internal/postgres/wire"
	"driftlock/sim/internal/sqltext"
)

// A Server is a private cluster. It serves one run at a time.
type Server struct {
	cluster
	version int
	sql     *sqltext.Reader

	inUse   sync.Mutex // is held for the length of a run
	stuck   bool       // in a statement of a run that was given up; inUse guards it
	lastSQL atomic.Pointer[string]

	mu       sync.Mutex // guards the rest; it is never held while a goroutine waits for the simulator
	admin    *client
	checker  *backend // or nil
	sessions [slots]*session
	opened   [slots]int // how many sessions each slot has had in this run
	isDirty  bool       // the host's program has started, and has not been shut down
	failure  error      // after which nothing works
}

var _ rules.Store = (*Server)(nil)

// Start starts a server, and runs the migration with the address of its database. Stop it when you don't need it any more.
func Start(migrate func(dsn string) error) (*Server, error) {
	in, err := find()
	if err != nil {
		return nil, err
	}
	s, started := &Server{version: in.version}, false
	defer func() {
		if !started { // the migration may have ended its goroutine
			s.Stop()
		}
	}()
	if err := s.start(in); err != nil {
		return nil, fmt.Errorf("simpg: %w", err)
	}
	if err := s.openAdmin(); err != nil {
		return nil, s.withLog(fmt.Errorf("simpg: %w", err))
	}
	if err := s.migrate(migrate); err != nil {
		return nil, s.withLog(fmt.Errorf("simpg: %w", err))
	}
	started = true
	return s, nil
}

// Stop returns when no process and no file is left.
func (s *Server) Stop() {
	isFree := s.mu.TryLock() // or a run is stuck in a statement
	if isFree {
		defer s.mu.Unlock()
		s.failure = errors.New("simpg: the test that has started this server is over")
		for _, b := range s.takeBackends() {
			b.close()
		}
		if s.admin != nil {
			s.admin.conn.Close()
			s.admin = nil
		}
	}
	if s.stop(); isFree {
		s.free()
	}
}

// Product implements rules.Store.
func (s *Server) Product() string { return fmt.Sprint("PostgreSQL ", s.version) }

// Port implements rules.Store.
func (*Server) Port() int { return port }

// Hint implements rules.Store.
func (*Server) Hint() string { return "It has no TLS, so the clients need sslmode=disable or prefer." }

// Converse implements rules.Store.
func (s *Server) Converse() rules.Conversation { return wire.NewConversation(s.sql) }

// Reserve implements rules.Store.
func (s *Server) Reserve() (release func() error, err error) {
	if s.inUse.Lock(); s.stuck {
		s.inUse.Unlock()
		return nil, errStuck
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.failure == nil {
		s.fail(s.reset())
	}
	if s.failure != nil {
		s.inUse.Unlock()
		return nil, s.failure
	}
	return s.release, nil
}

var errStuck = errors.New("simpg: a statement computes for too long, and no simulated timeout can end it")

func (s *Server) release() error {
	defer s.inUse.Unlock()
	if s.stuck = !s.mu.TryLock(); s.stuck {
		return fmt.Errorf("%w: %.200s", errStuck, *s.lastSQL.Load())
	}
	defer s.mu.Unlock()
	s.endSessions()
	return s.failure
}

// fail notes the first error, if there is one.
func (s *Server) fail(err error) {
	if err == nil || s.failure != nil {
		return
	}
	for i := 0; i < 200 && errors.Is(err, errDied) && !s.hasEnded(); i++ { // it writes why before it exits
		realSleep(5 * time.Millisecond)
	}
	s.failure = s.withLog(fmt.Errorf("simpg: %w", err))
}

// takeBackends returns all that take turns, and forgets them.
func (s *Server) takeBackends() (all []*backend) {
	if s.checker != nil {
		all = append(all, s.checker)
	}
	for _, c := range s.sessions {
		if c != nil {
			all = append(all, c.backend)
		}
	}
	s.checker, s.sessions = nil, [slots]*session{}
	return all
}

// endSessions rolls back what is in progress.
func (s *Server) endSessions() { end(s.takeBackends()...) }
