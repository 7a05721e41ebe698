// Package simredis simulates Redis servers, and connects go-redis clients to them over the
// simulated network. Use it in tests with package simtest, which sets up the servers.
//
// A server has strings with and without a TTL, which expire on its own wall clock. It runs Lua
// scripts, and transactions that arrive as one message. It knows no lists, hashes, sets,
// blocking commands, channels or WATCH, and answers them with the error of Redis for an unknown
// command.
package simredis

import (
	engine "driftlock/internal/redis/server"
	"driftlock/sim/bubble"
	"fmt"
	"strings"
)

// New returns the protocol of one node, for bubble.In. It also silences the log of go-redis.
func New() bubble.Protocol {
	silence()
	return &server{}
}

// A server executes the commands that one node receives.
type server struct {
	lua  *interpreter
	keys *bubble.Keys // during Serve

	queued []queued // between MULTI and EXEC
	multi  bool
	failed bool // a command since MULTI was refused
}

type queued struct {
	c    *command
	args []string
}

// Split implements bubble.Protocol.
func (s *server) Split(b []byte) (n int, setup bool, text string) {
	setup = true
	var texts []string
	for n < len(b) {
		args, k, bad := request(b[n:])
		if k == 0 {
			break
		}
		n += k
		if bad != "" {
			return n, false, bad
		}
		if len(args) == 0 {
			continue
		}
		if c := commands[strings.ToLower(args[0])]; c == nil || !c.setup {
			setup = false
		}
		texts = append(texts, engine.Describe(args))
	}
	if len(texts) > 8 {
		texts = append(texts[:8], "…")
	}
	return n, setup, strings.Join(texts, "; ")
}

// Serve implements bubble.Protocol. A transaction must arrive as one message, as client
// libraries send it.
func (s *server) Serve(k *bubble.Keys, b []byte) (out []byte) {
	s.keys = k
	for len(b) > 0 {
		args, n, bad := request(b)
		switch {
		case n == 0:
			return out
		case bad != "":
			return encode(out, failure(bad))
		case len(args) > 0:
			out = encode(out, s.run(args))
		}
		b = b[n:]
	}
	s.multi, s.failed, s.queued = false, false, nil
	return out
}

// run executes a command, or queues it in a transaction.
func (s *server) run(args []string) any {
	name := strings.ToLower(args[0])
	c, refused := s.lookUp(args)
	switch {
	case refused != "":
		s.failed = s.multi
		return failure(refused)
	case name == "multi":
		if s.multi {
			return failure("ERR MULTI calls can not be nested")
		}
		s.multi = true
		return status("OK")
	case name == "discard" || name == "exec":
		return s.exec(name)
	case s.multi:
		s.queued = append(s.queued, queued{c, args})
		return status("QUEUED")
	}
	return c.do(s, args)
}

func (s *server) exec(name string) any {
	list, failed, multi := s.queued, s.failed, s.multi
	s.queued, s.failed, s.multi = nil, false, false
	switch {
	case !multi:
		return failure("ERR " + strings.ToUpper(name) + " without MULTI")
	case name == "discard":
		return status("OK")
	case failed:
		return failure("EXECABORT Transaction discarded because of previous errors.")
	}
	replies := []any{}
	for _, q := range list {
		replies = append(replies, q.c.do(s, q.args))
	}
	return replies
}

// lookUp returns a command, or the error with which Redis 7 refuses it.
func (s *server) lookUp(args []string) (*command, string) {
	c := commands[strings.ToLower(args[0])]
	switch {
	case c == nil:
		s.keys.Conn().Host().Unsimulated(strings.ToUpper(args[0]))
		rest := ""
		for _, a := range args[1:] {
			if len(rest) > 128 {
				break
			}
			rest += fmt.Sprintf("'%.128s' ", a)
		}
		return nil, fmt.Sprintf("ERR unknown command '%.128s', with args beginning with: %s", args[0], rest)
	case c.arity > 0 && len(args) != c.arity, c.arity < 0 && len(args) < -c.arity:
		return nil, fmt.Sprintf("ERR wrong number of arguments for '%s' command", strings.ToLower(args[0]))
	}
	return c, ""
}
