package postgres

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"driftlock/internal/model/rules"
	"driftlock/sim/internal/postgres/wire"
	"driftlock/sim/internal/supervision"
)

// The first slots are the simulator's own.
const (
	resetSlot = iota
	checkSlot
	firstSession
)

// A Server is a private cluster. It serves one run at a time.
type Server struct {
	cluster
	version int

	inUse   sync.Mutex // is held for the length of a run
	stuck   bool       // in a statement of a run that was given up; inUse guards it
	lastSQL atomic.Pointer[string]

	mu           sync.Mutex // guards the rest; it is never held while a goroutine waits for the simulator
	backends     [slots]*backend
	sessions     [slots]*session // of those that have a client; the others wait for one, because a new one costs as much as a run
	neverPools   bool
	alwaysCopies bool               // the template, before each run
	changed      bool               // the run has done what only a new copy of the template takes back
	effects      map[string]effects // of statements
	runs         int
	failure      error // after which nothing works
}

var _ rules.Store = (*Server)(nil)

// Start starts a server, and runs the migration with the address of its database. Stop it when you don't need it any more.
func Start(migrate func(dsn string) error) (*Server, error) {
	in, err := find()
	if err != nil {
		return nil, err
	}
	s, started := &Server{version: in.version, effects: map[string]effects{}}, false
	defer func() {
		if !started { // the migration may have ended its goroutine
			s.Stop()
		}
	}()
	if err := s.start(in); err != nil {
		return nil, fmt.Errorf("simpg: %w", err)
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
		for n, b := range s.backends {
			if s.backends[n], s.sessions[n] = nil, nil; b != nil {
				b.close()
			}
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
func (*Server) Converse() rules.Conversation { return wire.NewConversation() }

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

// Query returns the rows that are committed. It leaves nothing behind in its session, such as an advisory lock.
func (s *Server) Query(host supervision.StoreState, sql string) (rows [][]string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.failure != nil {
		return nil, nil // the run fails by that
	}
	if s.memory.wall = host.Now.UnixNano(); host.Down { // its program could not tell of a crash
		s.endSessions()
	}
	if _, err = s.own(checkSlot, "SELECT setseed(0)"); err == nil {
		rows, err = s.own(checkSlot, sql)
	}
	if b := s.backends[checkSlot]; b != nil && (lastingState.MatchString(sql) || !b.discard()) {
		b.end()
		s.backends[checkSlot] = nil
	}
	if errors.Is(err, errDied) {
		s.fail(err)
		return nil, nil
	}
	return rows, err
}

// endBackends is for a time without sessions.
func (s *Server) endBackends() {
	for n, b := range s.backends {
		b.end()
		s.backends[n] = nil
	}
}
