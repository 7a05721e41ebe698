package sqlhost

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"time"

	"driftlock/sim/internal/base/prng"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/internal/usercode/scheduler"
)

// A Host is the server's program on its simulated machine, from its start until it crashes or is shut down.
type Host struct {
	*Server
	program world.Program
	ended   <-chan struct{}
	seed    uint64
	started time.Time
	random  *rand.Rand
	down    bool
}

// Serve implements [Store].
func (s *Server) Serve(p *world.Process) {
	listener, err := net.Listen("tcp", fmt.Sprint(":", s.dialect.Port()))
	if err != nil {
		p.Fatalf("%s: %v", s.name, err)
		return
	}
	h := &Host{Server: s, seed: p.Scenario().Seed, started: time.Now(), random: rand.New(rand.NewPCG(rand.Uint64(), 0))}
	h.program, h.ended = scheduler.CurrentProcess().(world.Program), p.Context().Done()
	h.Do(h.startUp)
	context.AfterFunc(p.Context(), func() {
		if !errors.Is(context.Cause(p.Context()), world.ErrEnded) { // at the end, clients need it for their own shutdown
			h.Do(h.shutDown)
			listener.Close()
		}
	})
	for {
		conn, err := listener.Accept()
		if err != nil {
			return
		}
		go s.dialect.Attend(h, conn)
	}
}

// Do calls f with the server to itself and on the clocks of the machine, unless the server has failed.
func (h *Host) Do(f func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.failure == nil {
		h.Memory.setWall(time.Now())
		h.Memory.Mono = int64(time.Since(h.started))
		f()
	}
}

// At calls f when the monotonic clock has a reading, as Do does.
func (h *Host) At(mono int64, f func()) *time.Timer {
	return time.AfterFunc(time.Duration(mono-h.Memory.Mono), func() { h.Do(f) })
}

// Refuse fails the run, because the code uses something that cannot be simulated.
func (h *Host) Refuse(why string) { h.program.Misused(h.name + ": " + why) }

func (h *Host) startUp() {
	h.recoverFromCrash()
	h.isDirty, h.Memory.started = true, h.started.UnixNano()
	h.dialect.StartUp(h)
}

// shutDown does not wait for sessions to end.
func (h *Host) shutDown() {
	h.down, h.isDirty = true, false
	for _, c := range h.Sessions() {
		c.write(h.dialect.Farewell())
		c.conn.Close()
	}
	h.endSessions()
}

// These are the reasons why a client gets no session, besides a failure of the server.
var (
	ErrDown = errors.New("the server is shutting down")
	ErrFull = errors.New("the server has too many clients")
)

// Open gives a connection a new backend. Its ID follows from the lowest free slot, and is used once in a run.
func (h *Host) Open(conn net.Conn) (*Session, error) {
	n := FirstSession + slices.Index(h.sessions[FirstSession:], nil)
	switch {
	case h.down:
		return nil, ErrDown
	case n < FirstSession:
		return nil, ErrFull
	}
	seed := h.random.Uint64()
	b, err := h.Connect(n, h.opened[n], seed)
	if err != nil {
		h.Fail(err)
		return nil, err
	}
	h.sessions[n] = &Session{Backend: b, Host: h, Seed: seed, n: n, conn: conn}
	h.opened[n]++
	return h.sessions[n], nil
}

// RunWoken runs the backends that have a signal, one at a time, until none is left.
func (h *Host) RunWoken() {
	// The order is no draw, because the number of signals depends on earlier runs: backends tell each other to empty caches.
	rank := func(c *Session) uint64 {
		return prng.Key(h.seed, prng.Choice, uint64(h.Memory.Mono), uint64(c.n+1), 0) // saved scenarios count sessions from 2
	}
	for h.failure == nil {
		woken := slices.DeleteFunc(h.Sessions(), func(c *Session) bool { return !c.IsWoken() })
		if len(woken) == 0 {
			return
		}
		slices.MinFunc(woken, func(a, b *Session) int { return cmp.Compare(rank(a), rank(b)) }).Run()
	}
}
