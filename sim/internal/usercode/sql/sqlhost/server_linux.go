package sqlhost

import (
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/run/world"
)

// A Dialect is what differs between servers. All its methods but Attend are called with the server to themselves.
type Dialect interface {
	Port() int

	// Reset brings back the result of the migration. It is called before each run.
	Reset() error

	// StartUp is called at each start of the host's program.
	StartUp(*Host)

	// Attend serves a connection, in a goroutine of its own.
	Attend(*Host, net.Conn)

	// Farewell returns what the server tells its clients when it is shut down.
	Farewell() []byte

	// End rolls back what the backends of all sessions have in progress, and returns when they have exited.
	End([]*Backend)

	// Recover does what else a crash and the next start do to the data.
	Recover() error

	// Check executes the query of a check.
	Check(sql string) ([][]string, error)

	// Close closes the dialect's own connections.
	Close()
}

// A Server is the part of a [Store] that all dialects share.
type Server struct {
	Process
	dialect Dialect

	inUse   sync.Mutex // is held for the length of a run
	stuck   bool       // in a statement of a run that was given up; inUse guards it
	lastSQL atomic.Pointer[string]

	mu       sync.Mutex // guards the rest, and the dialect; it is never held while a goroutine waits for the simulator
	sessions [Slots]*Session
	opened   [Slots]int // how many sessions each slot has had in this run
	isDirty  bool       // the host's program has started, and has not been shut down
	failure  error      // after which nothing works
}

// These errors of a dialect fail the run, and are no fault of the code under test.
var (
	ErrDied     = errors.New("the server has died")
	ErrComputer = errors.New("the real computer has failed the server, which is no fault of the scenario")
)

// ErrWaits is the error of a check's query that does not end at once.
var ErrWaits = errors.New("it waits for a lock, or for time to pass")

// Start starts a program, and then calls prepare, which runs the migration. After an error, nothing is left.
func (s *Server) Start(d Dialect, program Program, prepare func() error) error {
	s.dialect = d
	s.NoteSQL("")
	started := false
	defer func() {
		if !started { // the migration may have ended its goroutine
			s.Stop()
		}
	}()
	if err := s.start(program); err != nil {
		return fmt.Errorf("%s: %w", s.name, err)
	}
	if err := prepare(); err != nil {
		return s.withLog(fmt.Errorf("%s: %w", s.name, err))
	}
	started = true
	return nil
}

// Stop implements [Store].
func (s *Server) Stop() {
	isFree := s.mu.TryLock() // or a run is stuck in a statement
	if isFree {
		defer s.mu.Unlock()
		s.failure = fmt.Errorf("%s: the test that has started this server is over", s.name)
		for _, b := range s.takeBackends() {
			b.Close()
		}
		s.dialect.Close()
	}
	if s.stop(); isFree {
		s.free()
	}
}

// Reserve implements rules.Store.
func (s *Server) Reserve() (release func() error, err error) {
	if s.inUse.Lock(); s.stuck {
		s.inUse.Unlock()
		return nil, s.errStuck()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.failure == nil {
		s.Memory.Clocks = StartedAt(arith.UsualDate)
		s.opened, s.isDirty = [Slots]int{}, false
		s.Fail(s.dialect.Reset())
	}
	if s.failure != nil {
		s.inUse.Unlock()
		return nil, s.failure
	}
	return s.release, nil
}

// NoteSQL notes the statement that is executed next, for the error of a run that is stuck in it.
func (s *Server) NoteSQL(sql string) { s.lastSQL.Store(&sql) }

func (s *Server) errStuck() error {
	const why = "a statement computes for too long, and no simulated timeout can end it"
	return fmt.Errorf("%s: "+why+": %.200s", s.name, *s.lastSQL.Load())
}

func (s *Server) release() error {
	defer s.inUse.Unlock()
	if s.stuck = !s.mu.TryLock(); s.stuck {
		return s.errStuck()
	}
	defer s.mu.Unlock()
	s.endSessions()
	return s.failure
}

// Fail notes the first error, if there is one. It fails this run and all later ones.
func (s *Server) Fail(err error) {
	if err == nil || s.failure != nil {
		return
	}
	for i := 0; i < 200 && errors.Is(err, ErrDied) && !s.hasEnded(); i++ { // it writes why before it exits
		realSleep(5 * time.Millisecond)
	}
	s.failure = s.withLog(fmt.Errorf("%s: %w", s.name, err))
}

// Query implements [Store].
func (s *Server) Query(host world.StoreState, sql string) ([][]string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.failure == nil && host.Down { // its program could not tell of a crash
		s.recoverFromCrash()
	}
	if s.failure != nil {
		return nil, nil // the run fails by that
	}
	defer func(before Clocks) { s.Memory.Clocks = before }(s.Memory.Clocks)
	s.Memory.setWall(host.Now)
	s.NoteSQL(sql)
	rows, err := s.dialect.Check(sql)
	if errors.Is(err, ErrDied) || errors.Is(err, ErrComputer) {
		s.Fail(err)
		return nil, nil
	}
	return rows, err
}

// recoverFromCrash does what a crash and the next start do, if the host's program has ended without a shutdown.
func (s *Server) recoverFromCrash() {
	if s.isDirty {
		s.isDirty = false
		s.endSessions()
		s.Fail(s.dialect.Recover())
	}
}

// Sessions returns those that are open, in the order of their slots.
func (s *Server) Sessions() (open []*Session) {
	for _, c := range s.sessions {
		if c != nil {
			open = append(open, c)
		}
	}
	return open
}

// takeBackends returns those of the sessions, and forgets the sessions.
func (s *Server) takeBackends() (all []*Backend) {
	for _, c := range s.Sessions() {
		all = append(all, c.Backend)
	}
	s.sessions = [Slots]*Session{}
	return all
}

// endSessions rolls back what is in progress.
func (s *Server) endSessions() { s.dialect.End(s.takeBackends()) }
