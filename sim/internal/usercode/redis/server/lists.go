package server

import (
	"slices"
	"strings"

	"driftlock/sim/internal/usercode/redis/keyspace"
	"driftlock/sim/internal/usercode/redis/resp"
)

func init() {
	popEnd := popMany(map[string]string{"left": "lpop", "right": "rpop"})
	define(keyspace.List, []row{
		{"llen key", reads, mini},
		{"lindex key index", reads, (*session).lindex},
		{"lrange key int int", reads, mini},
		{"lpos key element ...", reads, mini},
		{"lpush key element...", writes, mini},
		{"rpush key element...", writes, mini},
		{"lpushx key element...", writes, mini},
		{"rpushx key element...", writes, mini},
		{"linsert key where pivot element", writes | counts, mini},
		{"lset key int element", writes, mini},
		{"lrem key int element", writes | counts, mini},
		{"ltrim key int int", writes, mini},
		{"lpop key ...", writes, (*session).popList},
		{"rpop key ...", writes, (*session).popList},
		{"lmpop count source end ...", writes, popEnd},
		{"lmove key key end end", writes, (*session).moveElement},
		{"rpoplpush key key", writes, (*session).moveElement},

		{"blpop key timeout ...", writes, (*session).popOne},
		{"brpop key timeout ...", writes, (*session).popOne},
		{"blmpop timeout count source end ...", writes, popEnd},
		{"blmove key key end end timeout", writes, (*session).blockingMove},
		{"brpoplpush key key timeout", writes, (*session).blockingMove},
	})
}

func (s *session) lindex(args []string) resp.Value {
	if !s.entry(args[1]).Exists() {
		return resp.Null{}
	}
	return mini(s, args)
}

func (s *session) popList(args []string) resp.Value {
	if bad := checkCount(args); bad != nil {
		return bad
	}
	switch {
	case s.entry(args[1]).Exists(): // miniredis gets no idle poll, which would stay in the log of writes
		return mini(s, args)
	case len(args) == 3:
		return resp.NullArray{}
	}
	return resp.Null{}
}

func isNoEnd(word string) bool { return !has([]string{"left", "right"}, word) }

func (s *session) moveElement(args []string) resp.Value {
	switch {
	case slices.ContainsFunc(args[3:], isNoEnd):
		return errSyntax
	case !s.entry(args[1]).Exists():
		return resp.Null{}
	}
	return mini(s, args)
}

func (s *session) blockingMove(args []string) resp.Value {
	last := len(args) - 1
	if slices.ContainsFunc(args[3:last], isNoEnd) {
		return errSyntax
	}
	move := append([]string{strings.TrimPrefix(args[0], "b")}, args[1:last]...)
	reply := s.blockingPop(args[0], args[1:2], args[last], func(string) resp.Value { return s.call(move...) })
	if resp.IsNull(reply) {
		return resp.Null{}
	}
	return reply
}
