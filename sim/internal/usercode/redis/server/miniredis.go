package server

import (
	"slices"
	"strings"

	"driftlock/sim/internal/usercode/redis/keyspace"
	"driftlock/sim/internal/usercode/redis/resp"
)

// mini is the handler that leaves a command to miniredis. Handlers that wrap it correct what miniredis does
// otherwise than Redis; TestSameAnswersAsRedis fails without them.
func mini(s *session, args []string) resp.Value { return s.mini(args...) }

func (s *session) mini(args ...string) resp.Value {
	c := commands[args[0]]
	var keys []string
	for i, arg := range args {
		switch c.word(i) {
		case "key":
			keys = append(keys, arg)
		case "numkeys":
			keys, _ = cutKeys(args[i:])
		}
	}
	return s.delegate(args, keys...)
}

// delegate lets miniredis execute a command on these keys, and on its dest if it has one.
func (s *session) delegate(args []string, keys ...string) resp.Value {
	c := commands[args[0]]
	job := keyspace.Command{DB: s.db, Args: args, Writes: c.is(writes)}
	for _, name := range keys {
		if e, bad := s.typed(name, c.keyType); bad != nil && !(e.Type == keyspace.Set && c.is(takesSets)) {
			return bad
		}
		job.Keys = append(job.Keys, s.key(name))
	}
	written := job.Keys
	if c.is(intoFirst) {
		written = written[:1]
	}
	dest := slices.Index(c.words, "dest")
	if dest > 0 {
		written = []keyspace.Key{s.key(args[dest])}
		job.Keys = append(job.Keys, written...)
	}
	if c.is(random) {
		job.Seed = 1 + int(s.srv.random.Next()>>34)
	}
	reply := normalized(args, s.keys.Execute(job))
	switch {
	case reply == nil:
		return s.unsimulated(strings.ToUpper(args[0]) + " with these arguments")
	case mayBeSyntax(reply):
		return s.refuse(args[0], args[1:], reply)
	case !c.hasWritten(reply):
		return reply
	}
	for _, key := range written {
		e := s.keys.Result(key)
		if dest > 0 {
			e.Expires, e.Fields = keyspace.Never, nil
			s.keys.Put(key, e)
		} else {
			s.keys.Change(key, e)
		}
	}
	return reply
}

// mayBeSyntax reports whether an option that miniredis lacks may be the reason for a reply.
func mayBeSyntax(reply resp.Value) bool {
	text, _ := reply.(resp.Error)
	return strings.HasPrefix(string(text), "ERR ") && text != errNoKey
}

// hasWritten reports whether a command with this reply has changed its keys, as WATCH sees it.
func (c *command) hasWritten(reply resp.Value) bool {
	if !c.is(writes) || c.is(groupsOnly) || resp.IsError(reply) {
		return false
	}
	switch reply := reply.(type) {
	case resp.Int:
		return reply > 0 || !c.is(counts)
	case resp.Array, resp.Set:
		return len(resp.Items(reply)) > 0
	}
	return !resp.IsNull(reply)
}

// checkCount checks the count that a pop may have after its key.
func checkCount(args []string) resp.Value {
	switch {
	case len(args) > 3:
		return errSyntax
	case len(args) == 3 && (!isInteger(args[2]) || integer(args[2]) < 0):
		return errPositive
	}
	return nil
}

// cutKeys takes "numkeys key..." off the arguments. There are no keys if the number is wrong.
func cutKeys(args []string) (keys, rest []string) {
	n := integer(args[0])
	if n < 1 || n >= int64(len(args)) {
		return nil, args
	}
	return args[1 : 1+n], args[1+n:]
}
