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
	"driftlock/sim/world"

	"golang.org/x/sys/unix"
)

// A host is the server's program on its simulated machine, from its start until it crashes or is shut down.
type host struct {
	*Server
	seed    uint64
	started time.Time
	random  *rand.Rand
	secrets uint32 // how many sessions it has opened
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
	h.do(s.endSessions) // those from before a crash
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
		h.memory.setClocks(time.Now(), time.Since(h.started))
		f()
	}
}

// shutDown is PostgreSQL's fast shutdown.
func (h *host) shutDown() {
	h.down = true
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
		if c != nil && c.host == h && c.secret == secret {
			c.signal(unix.SIGINT)
		}
	}
	h.runWoken()
}

// open gives a connection the lowest free slot, so that its process ID does not depend on earlier runs.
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
	if err := h.provide(n, settings); err != nil {
		h.fail(err)
		return nil
	}
	h.secrets++
	c := &session{backend: h.backends[n], host: h, n: n, conn: conn, secret: h.secrets}
	h.sessions[n] = c
	c.greet()
	return c
}

// provide gives a slot a backend that is as good as new.
func (h *host) provide(n int, settings wire.Settings) (err error) {
	b, seed := h.backends[n], h.random.Uint64()
	if b != nil && b.startup == string(settings.Packet()) {
		if b.renew(seed); !b.exited {
			return nil
		}
	}
	b.end()
	if h.backends[n], err = h.connect(n, settings); err == nil {
		h.backends[n].renew(seed)
	}
	return err
}

// runWoken runs the backends that have a signal, one at a time, until none is left.
func (h *host) runWoken() {
	// The order is no draw, because the number of signals depends on earlier runs: backends tell each other to empty caches.
	rank := func(c *session) uint64 { return draw.Key(h.seed, draw.Choice, uint64(h.memory.mono), uint64(c.n), 0) }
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

// endSessions rolls back what is in progress. It begins with the sessions that wait, which would otherwise get their
// locks and commit.
func (s *Server) endSessions() {
	for _, idle := range []bool{false, true} {
		for _, c := range s.sessions {
			if c != nil && c.isIdle() == idle {
				c.release()
			}
		}
	}
}
