package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"time"

	"driftlock/sim/draw"
	"driftlock/sim/internal/postgres/wire"
	"driftlock/sim/internal/scheduler"
	"driftlock/sim/internal/supervision"
	"driftlock/sim/world"

	"golang.org/x/sys/unix"
)

// A host is the server's program on its simulated machine, from its start until it crashes or is shut down.
type host struct {
	*Server
	program supervision.Program
	ended   <-chan struct{}
	seed    uint64
	started time.Time
	random  *rand.Rand
	down    bool
}

// Serve is the program of the host.
func (s *Server) Serve(p *world.Process) {
	listener, err := net.Listen("tcp", fmt.Sprint(":", port))
	if err != nil {
		p.Fatalf("simpg: %v", err)
		return
	}
	h := &host{Server: s, seed: p.Scenario().Seed, started: time.Now(), random: rand.New(rand.NewPCG(rand.Uint64(), 0))}
	h.program, h.ended = scheduler.CurrentProcess().(supervision.Program), p.Context().Done()
	h.do(h.startUp)
	context.AfterFunc(p.Context(), func() {
		if !errors.Is(context.Cause(p.Context()), world.ErrEnded) { // at the end, clients need it for their own shutdown
			h.do(h.shutDown)
			listener.Close()
		}
	})
	for {
		conn, err := listener.Accept()
		if err != nil {
			return
		}
		go h.serve(conn)
	}
}

// do calls f with the server to itself and on the clocks of the machine, unless it has failed.
func (h *host) do(f func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.failure == nil {
		h.memory.setWall(time.Now())
		h.memory.mono = int64(time.Since(h.started))
		f()
	}
}

func (h *host) startUp() {
	h.recoverFromCrash()
	h.isDirty, h.memory.started = true, h.started.UnixNano()
}

// shutDown is PostgreSQL's fast shutdown.
func (h *host) shutDown() {
	h.down, h.isDirty = true, false
	for _, c := range h.sessions {
		if c != nil {
			c.conn.Write(wire.NewFatal("57P01", "terminating connection due to administrator command"))
			c.conn.Close()
		}
	}
	h.endSessions()
}

func (h *host) serve(conn net.Conn) {
	c := h.greet(conn)
	if c == nil {
		conn.Close()
		return
	}
	var in wire.Stream
	for buffer, open := make([]byte, 4096), true; open; {
		n, err := conn.Read(buffer)
		open = false
		h.do(func() { open = c.receive(in.Add(buffer[:n]), err != nil) })
	}
}

// greet answers the first packets of a connection, and returns its session or nil.
func (h *host) greet(conn net.Conn) (c *session) {
	packet, err := wire.ReadStartup(conn)
	for ; err == nil && packet.WantsEncryption(); packet, err = wire.ReadStartup(conn) {
		conn.Write([]byte("N"))
	}
	if secret, cancels := packet.Cancels(); err == nil && cancels {
		h.do(func() { h.cancel(secret) })
	} else if err == nil {
		h.do(func() { c = h.open(conn, packet.Settings()) })
	}
	return c
}

func (h *host) cancel(secret uint32) {
	for _, c := range h.sessions {
		if c != nil && c.secret() == secret {
			c.signal(unix.SIGINT)
		}
	}
	h.runWoken()
}

// open gives a connection a new backend. Its process ID follows from the lowest free slot, and is used once in a run.
func (h *host) open(conn net.Conn, settings wire.Settings) *session {
	n := firstSession + slices.Index(h.sessions[firstSession:], nil)
	switch {
	case h.down:
		conn.Write(wire.NewFatal("57P03", "the database system is shutting down"))
		return nil
	case n < firstSession:
		conn.Write(wire.NewFatal("53300", "sorry, too many clients already"))
		return nil
	}
	settings["user"], settings["database"] = role, database
	seed := h.random.Uint64()
	b, greeting, err := h.connect(n, int64(firstPID+n+slots*h.opened[n]), seed, settings)
	if err != nil {
		h.fail(err)
		return nil
	}
	if b.isIdle() {
		b.seed(seed) // it fails only with an exit, which pass sees
	}
	c := &session{backend: b, host: h, n: n, conn: conn}
	h.sessions[n] = c
	h.opened[n]++
	c.pass(c.commit(greeting)) // a trigger on login may write
	return c
}

// runWoken runs the backends that have a signal, one at a time, until none is left.
func (h *host) runWoken() {
	// The order is no draw, because the number of signals depends on earlier runs: backends tell each other to empty caches.
	rank := func(c *session) uint64 {
		return draw.Key(h.seed, draw.Choice, uint64(h.memory.mono), uint64(c.n+1), 0) // saved scenarios count sessions from 2
	}
	for h.failure == nil {
		var woken []*session
		for _, c := range h.sessions {
			if c != nil && c.signals.Load() != 0 {
				woken = append(woken, c)
			}
		}
		if len(woken) == 0 {
			return
		}
		slices.MinFunc(woken, func(a, b *session) int { return cmp.Compare(rank(a), rank(b)) }).run()
	}
}
