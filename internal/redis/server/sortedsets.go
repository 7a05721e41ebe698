package server

import (
	"math"
	"slices"
	"strings"

	"driftlock/internal/redis/keyspace"
	"driftlock/internal/redis/resp"
)

func init() {
	popEnd := popMany(map[string]string{"min": "zpopmin", "max": "zpopmax"})
	define(keyspace.SortedSet, []row{
		{"zcard key", reads, mini},
		{"zcount key min max", reads, mini},
		{"zlexcount key min max", reads, mini},
		{"zscore key member", reads, mini},
		{"zmscore key member...", reads, mini},
		{"zrank key member ...", reads, mini},
		{"zrevrank key member ...", reads, mini},
		{"zrange key start stop ...", reads, withPairs},
		{"zrevrange key int int ...", reads, withPairs},
		{"zrangebyscore key min max ...", reads, withPairs},
		{"zrevrangebyscore key max min ...", reads, withPairs},
		{"zrangebylex key min max ...", reads, mini},
		{"zrevrangebylex key max min ...", reads, mini},
		{"zrandmember key ...", reads | random, withPairs},
		{"zscan key cursor ...", reads, scanAll(2, "zrange", "0", "-1", "withscores")},
		{"zunion numkeys source ...", reads, withPairs},
		{"zinter numkeys source ...", reads, withPairs},

		{"zadd key score member ...", writes | counts, (*session).zadd},
		{"zincrby key float member", writes, (*session).zincrby},
		{"zrem key member...", writes | counts, mini},
		{"zremrangebyrank key int int", writes | counts, mini},
		{"zremrangebyscore key min max", writes | counts, mini},
		{"zremrangebylex key min max", writes | counts, mini},
		{"zunionstore key numkeys source ...", writes, (*session).storeSorted},
		{"zinterstore key numkeys source ...", writes, (*session).storeSorted},
		{"zrangestore key source start stop ...", writes, (*session).storeSorted},
		{"zpopmin key ...", writes, (*session).popSorted},
		{"zpopmax key ...", writes, (*session).popSorted},
		{"zmpop count source end ...", writes, popEnd},

		{"bzpopmin key timeout ...", writes, (*session).popOne},
		{"bzpopmax key timeout ...", writes, (*session).popOne},
		{"bzmpop timeout count source end ...", writes, popEnd},
	})
}

// withPairs gives a reply WITHSCORES or WITHVALUES its form in RESP3.
func withPairs(s *session, args []string) resp.Value {
	reply := mini(s, args)
	if resp.IsError(reply) || !has(args[2:], "withscores") && !has(args[2:], "withvalues") {
		return reply
	}
	return resp.Pairs(resp.Items(reply))
}

var zaddGrammar = grammar{"nx": 0, "xx": 0, "gt": 0, "lt": 0, "ch": 0, "incr": 0}

// zadd decides for one member after another. miniredis ignores GT and LT with INCR, and all but the last score of a
// member, and its reply does not tell whether a score has changed.
func (s *session) zadd(args []string) resp.Value {
	o, pairs := zaddGrammar.parse(args[2:])
	if bad := checkZadd(o, pairs); bad != nil {
		return bad
	}
	if _, bad := s.typed(args[1], keyspace.SortedSet); bad != nil {
		return bad
	}
	var counted resp.Int
	var last resp.Value = resp.Null{}
	for pair := range slices.Chunk(pairs, 2) {
		text, exists := s.call("zscore", args[1], pair[1]).(resp.Double)
		old, score := float(string(text)), float(pair[0])
		if o.has("incr") {
			score += old
		}
		wrongWay := o.has("gt") && score <= old || o.has("lt") && score >= old
		switch {
		case exists && (o.has("nx") || wrongWay), !exists && o.has("xx"):
			continue
		case math.IsNaN(score):
			return resp.Errorf("resulting score is not a number (NaN)")
		case !exists || score != old:
			s.mini("zadd", args[1], "ch", string(resp.Float(score)), pair[1])
			counted += resp.Flag(!exists || o.has("ch"))
		}
		last = resp.Float(score)
	}
	if o.has("incr") {
		return last
	}
	return counted
}

func checkZadd(o options, pairs []string) resp.Value {
	switch {
	case len(pairs) == 0 || len(pairs)%2 != 0:
		return errSyntax
	case o.count("nx", "xx") > 1:
		return resp.Errorf("XX and NX options at the same time are not compatible")
	case o.count("nx", "gt", "lt") > 1:
		return resp.Errorf("GT, LT, and/or NX options at the same time are not compatible")
	case o.has("incr") && len(pairs) > 2:
		return resp.Errorf("INCR option supports a single increment-element pair")
	}
	for pair := range slices.Chunk(pairs, 2) {
		if !isFloat(pair[0]) {
			return errFloat
		}
	}
	return nil
}

func (s *session) zincrby(args []string) resp.Value {
	return s.call("zadd", args[1], "incr", args[2], args[3])
}

// storeSorted stores what the command without STORE in its name returns.
func (s *session) storeSorted(args []string) resp.Value {
	if has(args[4:], "withscores") {
		return errSyntax
	}
	query := append([]string{strings.TrimSuffix(args[0], "store")}, args[2:]...)
	reply := s.call(append(query, "withscores")...)
	if resp.IsError(reply) {
		return s.refuse(args[0], args[4:], reply)
	}
	s.keys.Delete(s.key(args[1]))
	for pair := range slices.Chunk(resp.Texts(reply), 2) {
		s.mini("zadd", args[1], pair[1], pair[0])
	}
	return s.call("zcard", args[1])
}

func (s *session) popSorted(args []string) resp.Value {
	if bad := checkCount(args); bad != nil {
		return bad
	}
	reply := mini(s, args)
	if len(args) == 2 || resp.IsError(reply) {
		return reply
	}
	return resp.Pairs(resp.Items(reply))
}
