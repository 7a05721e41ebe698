package server

import (
	"slices"

	"driftlock/internal/redis/keyspace"
	"driftlock/internal/redis/resp"
)

func init() {
	define(keyspace.Stream, []row{
		{"xlen key", reads, mini},
		{"xrange key start end ...", reads, mini},
		{"xrevrange key end start ...", reads, mini},
		{"xread STREAMS source id ...", reads, (*session).xread},
		{"xinfo subcommand key ...", reads, mini},
		{"xpending key group ...", reads, mini},
		{"xadd key id field value ...", writes, mini},
		{"xdel key id...", writes | counts, mini},
		{"xtrim key strategy threshold ...", writes | counts, mini},
		{"xgroup subcommand key ...", writes, mini},
		{"xreadgroup GROUP group consumer STREAMS source id ...", writes | groupsOnly, (*session).xread},
		{"xack key group id...", writes | groupsOnly, mini},
		{"xclaim key group consumer idle id ...", writes | groupsOnly, mini},
		{"xautoclaim key group consumer idle start ...", writes | groupsOnly, mini},
	})
}

// xread is XREAD and XREADGROUP.
func (s *session) xread(args []string) resp.Value {
	o, rest := grammar{"group": 2, "count": 1, "block": 1, "noack": 0}.parse(args[1:])
	timeout := o.value("block", "0")
	switch {
	case indexOf(rest, "streams") != 0, len(rest) < 3, len(rest)%2 == 0:
		return s.refuse(args[0], rest, errSyntax)
	case !isInteger(timeout):
		return resp.Errorf("timeout is not an integer or out of range")
	case integer(timeout) < 0:
		return errNegativeTimeout
	}
	keys, ids := rest[1:1+len(rest)/2], rest[1+len(rest)/2:]
	for i, id := range ids {
		if id == "$" && args[0] == "xread" {
			ids[i] = s.lastID(keys[i])
		}
	}
	read := []string{args[0]} // without BLOCK
	for _, name := range []string{"group", "count", "noack"} {
		if o.has(name) {
			read = slices.Concat(read, []string{name}, o[name])
		}
	}
	read = append(read, rest...)
	try := func() resp.Value { return byStream(s.delegate(read, keys...)) }
	if !o.has("block") {
		return try()
	}
	return s.block(keys, integer(timeout), try)
}

// lastID returns the ID of the last entry of a stream.
func (s *session) lastID(key string) string {
	entries := resp.Items(s.call("xrevrange", key, "+", "-", "count", "1"))
	if len(entries) == 0 {
		return "0-0"
	}
	return resp.Texts(entries[0])[0]
}

// byStream gives the reply of XREAD its form in RESP3.
func byStream(reply resp.Value) resp.Value {
	switch reply := reply.(type) {
	case resp.Map:
		return resp.PairedMap(reply)
	case resp.Array:
		var streams resp.PairedMap
		for _, stream := range reply {
			streams = append(streams, resp.Items(stream)...)
		}
		return streams
	}
	return reply
}
