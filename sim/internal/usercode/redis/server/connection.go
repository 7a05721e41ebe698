package server

import (
	"strings"

	"driftlock/sim/internal/usercode/redis/keyspace"
	"driftlock/sim/internal/usercode/redis/resp"
	"driftlock/sim/internal/usercode/redis/script"
)

func init() {
	define(keyspace.None, []row{
		{"hello ...", prepares | notInScripts, (*session).hello},
		{"auth password ...", prepares | notInScripts, always(resp.OK)},
		{"client subcommand ...", prepares | notInScripts, (*session).client},
		{"select int", prepares, (*session).selectDB},
		{"readonly", prepares, always(resp.OK)},
		{"readwrite", prepares, always(resp.OK)},
		{"quit ...", prepares | notInScripts | neverQueued | whileSubscribed, (*session).quit},
		{"reset", notInScripts | neverQueued | whileSubscribed, (*session).reset},
		{"ping ...", whileSubscribed, (*session).ping},
		{"echo message", 0, func(_ *session, args []string) resp.Value { return resp.Bulk(args[1]) }},
	})
}

func always(reply resp.Value) handler {
	return func(*session, []string) resp.Value { return reply }
}

func (s *session) hello(args []string) resp.Value {
	if len(args) > 1 {
		o, rest := grammar{"auth": 2, "setname": 1}.parse(args[2:])
		switch {
		case !isInteger(args[1]):
			return resp.Errorf("Protocol version is not an integer or out of range")
		case args[1] != "2" && args[1] != "3":
			return resp.Error("NOPROTO unsupported protocol version")
		case len(rest) > 0:
			return resp.Errorf("Syntax error in HELLO option") // Redis repeats it, but it may be a password
		}
		s.version, s.name = int(integer(args[1])), o.value("setname", s.name)
	}
	return resp.Map{
		resp.Bulk("server"), resp.Bulk("redis"),
		resp.Bulk("version"), resp.Bulk(script.RedisVersion),
		resp.Bulk("proto"), resp.Int(s.version),
		resp.Bulk("id"), resp.Int(s.id),
		resp.Bulk("mode"), resp.Bulk(s.srv.mode()),
		resp.Bulk("role"), resp.Bulk("master"),
		resp.Bulk("modules"), resp.Array{},
	}
}

func (s *session) client(args []string) resp.Value {
	subcommand := strings.ToLower(args[1])
	needsValue := subcommand == "setname" || subcommand == "tracking" || subcommand == "caching"
	if needsValue && len(args) < 3 {
		return errArity("client|" + subcommand)
	}
	switch subcommand {
	case "setinfo", "no-evict", "no-touch", "capa":
		return resp.OK
	case "id":
		return resp.Int(s.id)
	case "setname":
		s.name = args[2]
		return resp.OK
	case "getname":
		if s.name == "" {
			return resp.Null{}
		}
		return resp.Bulk(s.name)
	case "tracking":
		return s.setTracking(args[2:])
	case "caching":
		return s.setCaching(args[2])
	}
	return s.refuseSubcommand(args)
}

const databases = 16

func parseDB(text string) (db int, bad resp.Value) {
	switch n := integer(text); {
	case !isInteger(text):
		return 0, errInteger
	case n < 0 || n >= databases:
		return 0, resp.Errorf("DB index is out of range")
	default:
		return int(n), nil
	}
}

func (s *session) selectDB(args []string) resp.Value {
	if s.srv.inCluster() && args[1] != "0" {
		return resp.Errorf("SELECT is not allowed in cluster mode")
	}
	db, bad := parseDB(args[1])
	if bad != nil {
		return bad
	}
	s.db = db
	return resp.OK
}

func (s *session) quit([]string) resp.Value {
	s.close()
	s.conn.Hangup()
	return resp.OK
}

func (s *session) reset([]string) resp.Value {
	s.db, s.version, s.name = 0, 2, ""
	s.tx, s.tracking = transaction{}, tracking{}
	clear(s.channels[:])
	return resp.Status("RESET")
}

func (s *session) ping(args []string) resp.Value {
	switch {
	case len(args) > 2:
		return errArity(args[0])
	case s.onlyListens():
		return resp.Bulks("pong", strings.Join(args[1:], ""))
	case len(args) == 2:
		return resp.Bulk(args[1])
	}
	return resp.Status("PONG")
}
