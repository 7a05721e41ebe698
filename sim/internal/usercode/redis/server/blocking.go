package server

import (
	"math"
	"slices"
	"strings"

	"driftlock/sim/internal/usercode/redis/keyspace"
	"driftlock/sim/internal/usercode/redis/resp"
)

// A wait is a command that is blocked.
type wait struct {
	keys   []string
	try    func() resp.Value // returns null to go on waiting
	writes bool              // a reply means that it has taken something
	ready  bool              // one of the keys has changed since the latest try
}

// block returns the reply of try. If that is null, it blocks the session until there is another, or until the
// server's clock has counted the timeout, which is in milliseconds, or 0 for none.
func (s *session) block(keys []string, timeout int64, try func() resp.Value) resp.Value {
	reply := try()
	if !resp.IsNull(reply) || s.atomic {
		return reply
	}
	w := &wait{keys: keys, try: try, writes: !s.reading}
	s.wait = w
	s.srv.blocked = append(s.srv.blocked, s)
	s.conn.ExpectPush()
	if when := s.waitsUntil(timeout); when != keyspace.Never {
		s.keys.At(when+1, func() {
			if s.wait == w {
				s.unblock(resp.NullArray{})
			}
		})
	}
	return reply
}

// waitsUntil returns when a timeout of block ends, or keyspace.Never.
func (s *session) waitsUntil(timeout int64) int64 {
	if when, ok := inMillis.when(s, timeout); ok && timeout > 0 {
		return when
	}
	return keyspace.Never
}

func (s *session) unblock(reply resp.Value) {
	s.wait = nil
	s.srv.blocked = without(s.srv.blocked, s)
	s.srv.unblocked = append(s.srv.unblocked, s)
	s.answer(reply)
}

// serveBlocked tries the commands again whose keys have changed, the longest waiting first.
func (srv *Server) serveBlocked() {
	for {
		i := slices.IndexFunc(srv.blocked, func(s *session) bool { return s.wait.ready })
		if i < 0 {
			return
		}
		s := srv.blocked[i]
		reply := s.wait.try()
		s.wait.ready = false
		if s.wait.writes {
			s.noteWrite(reply)
		}
		if !resp.IsNull(reply) {
			s.unblock(reply)
		}
	}
}

// blockingPop blocks until one of the keys exists, and calls pop with it. The timeout is in seconds.
func (s *session) blockingPop(command string, keys []string, timeout string, pop func(string) resp.Value) resp.Value {
	millis := math.Ceil(float(timeout) * 1000)
	switch {
	case !isFloat(timeout):
		return resp.Errorf("timeout is not a float or out of range")
	case millis < 0:
		return errNegativeTimeout
	case millis >= math.MaxInt64:
		return resp.Errorf("timeout is out of range")
	}
	return s.block(keys, int64(millis), func() resp.Value { return s.popFirst(commands[command].keyType, keys, pop) })
}

const errNegativeTimeout resp.Error = "ERR timeout is negative"

func (s *session) popFirst(want keyspace.Type, keys []string, pop func(key string) resp.Value) resp.Value {
	for _, key := range keys {
		e, bad := s.typed(key, want)
		if e.Type == want {
			return pop(key)
		}
		if bad != nil && s.wait == nil { // a key of another type does not end a wait
			return bad
		}
	}
	return resp.NullArray{}
}

// popOne is BLPOP, BRPOP, BZPOPMIN and BZPOPMAX.
func (s *session) popOne(args []string) resp.Value {
	last := len(args) - 1
	return s.blockingPop(args[0], args[1:last], args[last], func(key string) resp.Value {
		popped := s.call(strings.TrimPrefix(args[0], "b"), key, "1")
		return append(resp.Bulks(key), resp.Items(popped)...)
	})
}

// popMany returns LMPOP or ZMPOP, and their blocking forms. Pops has the command that pops from each end.
func popMany(pops map[string]string) handler {
	return func(s *session, args []string) resp.Value {
		c := commands[args[0]]
		at := slices.Index(c.words, "count")
		numKeys, rest := integer(args[at]), args[at+1:]
		switch {
		case !isInteger(args[at]) || numKeys < 1:
			return resp.Errorf("numkeys should be greater than 0")
		case numKeys >= int64(len(rest)):
			return errSyntax
		}
		keys, command := rest[:numKeys], pops[strings.ToLower(rest[numKeys])]
		o, rest := grammar{"count": 1}.parse(rest[numKeys+1:])
		count := o.value("count", "1")
		switch {
		case command == "" || len(rest) > 0:
			return errSyntax
		case !isInteger(count) || integer(count) < 1:
			return resp.Errorf("count should be greater than 0")
		}
		pop := func(key string) resp.Value {
			popped := s.call(command, key, count)
			if pairs, ok := popped.(resp.Pairs); ok {
				popped = resp.Paired(pairs)
			}
			return resp.Array{resp.Bulk(key), popped}
		}
		if c.words[1] == "timeout" {
			return s.blockingPop(args[0], keys, args[1], pop)
		}
		return s.popFirst(c.keyType, keys, pop)
	}
}
