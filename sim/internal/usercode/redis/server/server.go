// Package server executes the commands of a simulated Redis server.
//
// miniredis executes those on hashes, lists, sets, sorted sets and streams, and the rarer ones on strings. This
// package has what depends on time or on connections, for which miniredis uses real timers and goroutines, and
// what the verdict must follow: the commands that set, expire and delete a lock.
package server

import (
	"slices"
	"strings"

	"driftlock/sim/internal/base/prng"
	"driftlock/sim/internal/run/endpoint"
	"driftlock/sim/internal/usercode/redis/keyspace"
	"driftlock/sim/internal/usercode/redis/resp"
	"driftlock/sim/internal/usercode/redis/script"
)

// A Server is a Redis process, from its start until it crashes. The zero Server is ready to use.
type Server struct {
	machine endpoint.Machine
	keys    *keyspace.Keyspace
	random  prng.Stream
	lua     *script.Interpreter // nil until a script runs
	scripts map[string]*script.Script
	cursors []string // of SCAN: the key at which each continues

	members []int // see endpoint.Machine.Cluster

	sessions map[endpoint.Conn]*session
	lastID   int64

	// These are lists, because their order shows.
	listeners []*session // that have subscribed, watched or tracked
	blocked   []*session // the longest waiting first
	unblocked []*session // that may have more commands to execute
	unsent    []*session // that have output

	current  *session // whose command runs, if any
	settling bool     // settle is going to be called
}

// Parse returns the whole commands at the beginning of b.
func Parse(b []byte) endpoint.Message {
	m := endpoint.Message{Setup: true}
	var texts []string
	for m.Length < len(b) {
		args, length, bad := resp.Request(b[m.Length:])
		if length == 0 {
			break
		}
		m.Length += length
		if bad != "" {
			m.Setup, m.Text = false, string(bad)
			return m
		}
		if len(args) > 0 {
			c := commands[strings.ToLower(args[0])]
			m.Setup = m.Setup && c != nil && c.is(prepares)
			m.Calls = append(m.Calls, c.call(args))
			texts = append(texts, describe(args))
		}
	}
	m.Text = summarize(texts)
	return m
}

// Serve executes whole commands, and returns the replies that are ready. It pushes the others later.
func (srv *Server) Serve(conn endpoint.Conn, b []byte) []byte {
	if srv.machine == nil {
		srv.start(conn.Machine())
	}
	s := srv.session(conn)
	s.in = append(s.in, b...)
	srv.settling = true
	s.resume()
	srv.resumeUnblocked()
	answer := s.out
	s.out, s.texts = nil, nil
	srv.settle()
	return answer
}

func (srv *Server) start(machine endpoint.Machine) {
	srv.machine, srv.keys = machine, keyspace.Of(machine)
	srv.members = machine.Cluster()
	srv.keys.OnChange, srv.keys.OnLookup = srv.changed, srv.used
	srv.random = prng.NewStream(machine.Seed() + uint64(machine.Now()))
	srv.scripts = map[string]*script.Script{}
	srv.sessions = map[endpoint.Conn]*session{}
}

func (srv *Server) session(conn endpoint.Conn) *session {
	s := srv.sessions[conn]
	if s == nil {
		srv.lastID++
		s = &session{srv: srv, conn: conn, id: srv.lastID, version: 2}
		s.keys = keyspace.Writer{Keyspace: srv.keys, Conn: conn}
		srv.sessions[conn] = s
		conn.OnClose(func() {
			s.close()
			delete(srv.sessions, conn)
		})
	}
	return s
}

// used records that the command that runs, if any, has looked up or changed a key.
func (srv *Server) used(key string) {
	if s := srv.current; s != nil {
		s.conn.Uses(key, s.writing)
		s.effects.noteLookup(s.key(key))
	}
}

// changed tells the sessions that care about a key. The cause may be a command, an expiry or a fault.
func (srv *Server) changed(key keyspace.Key) {
	if s := srv.current; s != nil && s.writing { // any other command may find that a key has expired
		s.conn.Wrote()
		s.effects.noteWrite(key)
		srv.used(key.Name)
	}
	for _, s := range srv.listeners {
		s.tx.dirty = s.tx.dirty || slices.Contains(s.tx.watched, key)
		s.invalidate(key)
	}
	srv.retryBlocked(key)
}

// retryBlocked marks the commands that wait for a key, for serveBlocked.
func (srv *Server) retryBlocked(key keyspace.Key) {
	for _, s := range srv.blocked {
		if key.DB == s.db && slices.Contains(s.wait.keys, key.Name) {
			s.wait.ready = true
			srv.settleSoon()
		}
	}
}

// settleSoon makes sure that settle is called, also if a timer or a fault is the cause and not a message.
func (srv *Server) settleSoon() {
	if !srv.settling {
		srv.settling = true
		srv.machine.At(srv.machine.Wall(), srv.settle)
	}
}

// settle lets the sessions go on that can, and sends all output.
func (srv *Server) settle() {
	srv.settling = true
	srv.serveBlocked()
	srv.resumeUnblocked()
	for _, s := range srv.unsent {
		if len(s.out) > 0 {
			s.conn.Push(s.out, summarize(s.texts))
			s.out, s.texts = nil, nil
		}
	}
	srv.unsent, srv.settling = srv.unsent[:0], false
}

func (srv *Server) resumeUnblocked() {
	for len(srv.unblocked) > 0 {
		s := srv.unblocked[0]
		srv.unblocked = srv.unblocked[1:]
		s.resume()
	}
}

// with returns a list that has the item once, and without one that lacks it. Both change the list.
func with[T comparable](list []T, item T) []T {
	if slices.Contains(list, item) {
		return list
	}
	return append(list, item)
}

func without[T comparable](list []T, item T) []T {
	return slices.DeleteFunc(list, func(other T) bool { return other == item })
}
