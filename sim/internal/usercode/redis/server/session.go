package server

import (
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/run/endpoint"
	"driftlock/sim/internal/usercode/redis/keyspace"
	"driftlock/sim/internal/usercode/redis/resp"
)

// A session is what the server knows of one connection.
type session struct {
	srv     *Server
	conn    endpoint.Conn
	keys    keyspace.Writer
	id      int64
	name    string
	db      int
	version int // of the protocol
	closed  bool

	in      []byte      // commands to execute
	out     []byte      // replies and pushes to send
	texts   []string    // about the pushes in out
	delayed []resp.Push // caused by its own command, and so sent after the reply

	reading  bool       // the command that runs only reads
	writing  bool       // it may change its keys
	atomic   bool       // it runs in a transaction or a script, and so must not block
	wrote    bool       // the script that runs has written
	refused  bool       // a fault has refused the command that runs, or a part of it
	effects  *effectLog // of the command that runs
	wait     *wait
	tx       transaction
	channels [channelKinds][]string
	tracking tracking
}

// resume executes commands until none is left or one blocks.
func (s *session) resume() {
	for len(s.in) > 0 && s.wait == nil && !s.closed {
		args, n, bad := resp.Request(s.in)
		if n == 0 {
			return
		}
		s.in = s.in[n:]
		switch {
		case bad != "":
			s.send(bad)
			s.quit(nil)
		case len(args) > 0:
			s.execute(args)
		}
	}
}

func (s *session) execute(args []string) {
	s.srv.current, s.effects = s, s.newEffectLog()
	reply := s.dispatch(args)
	s.effects.report()
	s.srv.current, s.effects = nil, nil
	if s.wait == nil {
		s.answer(reply)
	}
	for _, p := range s.delayed {
		s.push(p)
	}
	s.delayed = nil
	if !s.tx.open && args[0] != "client" {
		s.tracking.excepted = false
	}
	s.srv.serveBlocked()
}

// dispatch executes a command of the client, or queues it in a transaction.
func (s *session) dispatch(args []string) resp.Value {
	c, refusal := s.lookUp(args)
	if c != nil {
		refusal = s.srv.route(args)
	}
	if refusal == "" {
		refusal = s.refusal(c)
	}
	switch {
	case refusal != "":
		s.tx.refused = s.tx.open
		return refusal
	case s.onlyListens() && !c.is(whileSubscribed):
		return resp.Errorf("Can't execute '%s': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET "+
			"are allowed in this context", args[0])
	case s.tx.open && !c.is(neverQueued):
		s.tx.queue = append(s.tx.queue, args)
		return resp.Status("QUEUED")
	}
	return s.run(args)
}

// run executes a command that lookUp has accepted.
func (s *session) run(args []string) resp.Value {
	c := commands[args[0]]
	s.reading, s.writing = c.is(reads), c.is(writes)
	defer func() { s.reading, s.writing = false, false }()
	s.effects.noteCommand(args[0])
	if key := c.firstKey(args); key != "" { // a command may be refused before it looks
		s.srv.used(key)
	}
	reply := s.call(args...)
	if c.is(groupsOnly) {
		s.noteWrite(reply)
		if result, _ := resultOf(reply); result == history.Succeeded {
			s.effects.noteWrite(s.key(c.firstKey(args)))
		}
	}
	return reply
}

// noteWrite goes by the reply for the writes that Server.changed cannot attribute: those to consumer groups, and those of
// a command that has waited.
func (s *session) noteWrite(reply resp.Value) {
	if result, _ := resultOf(reply); result != history.Succeeded {
		return
	}
	s.conn.Wrote()
}

// call executes a command as a part of another.
func (s *session) call(args ...string) resp.Value {
	c := commands[args[0]]
	if bad := c.checkNumbers(args); bad != nil {
		return bad
	}
	return c.do(s, args)
}

// answer sends the reply to the oldest command that has none.
func (s *session) answer(reply resp.Value) {
	result, text := resultOf(reply)
	if result == history.Errored && (s.refused || reply == errNoScript) {
		result = history.Postponed
	}
	s.refused = s.refused && s.tx.open
	s.conn.Replied(result, text)
	s.send(reply)
}

func (s *session) send(reply resp.Value) {
	s.out = reply.AppendTo(s.out, s.version)
	s.srv.unsent = with(s.srv.unsent, s)
	s.srv.settleSoon()
}

func (s *session) push(p resp.Push) {
	if s.srv.current == s {
		s.delayed = append(s.delayed, p)
		return
	}
	words := resp.Texts(p)
	if keys := resp.Texts(p[len(p)-1]); keys != nil { // of an invalidation
		words = append(words[:len(p)-1], keys...)
	}
	s.texts = append(s.texts, describe(words))
	s.send(p)
}

// listen makes the server tell the session of changes and messages.
func (s *session) listen() { s.srv.listeners = with(s.srv.listeners, s) }

func (s *session) close() {
	s.closed, s.wait = true, nil
	s.srv.listeners = without(s.srv.listeners, s)
	s.srv.blocked = without(s.srv.blocked, s)
}

func (s *session) key(name string) keyspace.Key { return keyspace.Key{DB: s.db, Name: name} }

// entry looks up a key for the command that runs.
func (s *session) entry(name string) keyspace.Entry {
	e := s.keys.Get(s.key(name))
	if s.reading {
		s.track(s.key(name))
	}
	return e
}

// typed looks up a key that must have a certain type if it exists.
func (s *session) typed(name string, want keyspace.Type) (e keyspace.Entry, bad resp.Value) {
	e = s.entry(name)
	switch {
	case !e.Exists() || e.Type == want:
		return e, nil
	case e.Type == keyspace.HyperLogLog && want == keyspace.String:
		return e, s.unsimulated(hyperLogLogBytes)
	case e.Type == keyspace.String && want == keyspace.HyperLogLog:
		return e, resp.Error("WRONGTYPE Key is not a valid HyperLogLog string value.")
	}
	return e, errWrongType
}
