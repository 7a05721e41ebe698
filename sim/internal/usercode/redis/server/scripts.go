package server

import (
	"strings"

	"driftlock/sim/internal/usercode/redis/keyspace"
	"driftlock/sim/internal/usercode/redis/resp"
	"driftlock/sim/internal/usercode/redis/script"
)

func init() {
	define(keyspace.None, []row{
		{"eval script numkeys ...", notInScripts, (*session).eval},
		{"eval_ro script numkeys ...", notInScripts, (*session).eval},
		{"evalsha hash numkeys ...", notInScripts, (*session).eval},
		{"evalsha_ro hash numkeys ...", notInScripts, (*session).eval},
		{"script subcommand ...", notInScripts, (*session).script},
	})
}

// load compiles a script, unless the server knows it.
func (srv *Server) load(text string) (*script.Script, resp.Error) {
	if known := srv.scripts[script.Hash(text)]; known != nil {
		return known, ""
	}
	compiled, bad := script.Compile(text)
	if compiled != nil {
		srv.scripts[compiled.Hash] = compiled
	}
	return compiled, bad
}

func (s *session) script(args []string) resp.Value {
	switch strings.ToLower(args[1]) {
	case "load":
		if len(args) != 3 {
			return errArity("script|load")
		}
		compiled, bad := s.srv.load(args[2])
		if compiled == nil {
			return bad
		}
		return resp.Bulk(compiled.Hash)
	case "exists":
		var known resp.Array
		for _, hash := range args[2:] {
			known = append(known, resp.Flag(s.srv.scripts[strings.ToLower(hash)] != nil))
		}
		return known
	case "flush":
		clear(s.srv.scripts)
		return resp.OK
	case "kill":
		return resp.Error("NOTBUSY No scripts in execution right now.")
	}
	return s.refuseSubcommand(args)
}

const errNoScript resp.Error = "NOSCRIPT No matching script. Please use EVAL."

func (s *session) eval(args []string) resp.Value {
	numKeys, rest := integer(args[2]), args[3:]
	switch {
	case numKeys < 0:
		return resp.Errorf("Number of keys can't be negative")
	case numKeys > int64(len(rest)):
		return resp.Errorf("Number of keys can't be greater than number of args")
	}
	name, readOnly := strings.CutSuffix(args[0], "_ro")
	var compiled *script.Script
	bad := errNoScript
	if name == "eval" {
		compiled, bad = s.srv.load(args[1])
	} else if compiled = s.srv.scripts[args[1]]; compiled == nil {
		compiled = s.srv.scripts[strings.ToLower(args[1])]
	}
	switch {
	case compiled == nil:
		return bad
	case readOnly && compiled.Flagged && !compiled.ReadOnly:
		return resp.Errorf("Can not execute a script with write flag using *_ro command.")
	case compiled.NoCluster && s.srv.inCluster():
		return resp.Errorf("Can not run script on cluster, 'no-cluster' flag is set.")
	case s.srv.lua == nil:
		s.srv.lua = script.New(s.srv.random.Next())
	}
	s.effects.noteScript()
	s.keys.NoteScript(s.db, rest[:numKeys], rest[numKeys:])
	db, atomic := s.db, s.atomic
	s.atomic, s.wrote, s.keys.Known = true, false, rest[numKeys:]
	caller := &scriptSession{
		session: s, readOnly: readOnly || compiled.ReadOnly,
		oneSlot: compiled.Flagged && !compiled.CrossSlot, usedKeys: rest[:numKeys],
	}
	reply := s.srv.lua.Run(compiled, caller, rest[:numKeys], rest[numKeys:])
	s.db, s.atomic, s.wrote, s.keys.Known = db, atomic, false, nil
	return reply
}

// A scriptSession is a session as a script uses it. It implements script.Server.
type scriptSession struct {
	*session
	readOnly bool
	oneSlot  bool     // in a cluster, all keys of the script must have one slot
	usedKeys []string // some keys that the script has declared or used, which give that slot
}

func (s *scriptSession) Unsimulated(name string) resp.Error { return s.unsimulated(name) }

func (s *scriptSession) Call(args []string) resp.Value {
	c, refusal := s.lookUp(args)
	switch {
	case c == nil && refusal == errUnknown(args):
		return resp.Errorf("Unknown Redis command called from script")
	case c == nil && refusal == errArity(strings.ToLower(args[0])):
		return resp.Errorf("Wrong number of args calling Redis command from script")
	case c == nil:
		return refusal
	case c.is(notInScripts):
		return resp.Errorf("This Redis command is not allowed from script")
	case c.is(writes) && s.readOnly:
		return resp.Errorf("Write commands are not allowed from read-only scripts.")
	}
	if refusal := s.route(args); refusal != "" {
		return refusal
	}
	if refusal := s.refusal(c); refusal != "" {
		return refusal
	}
	s.wrote = s.wrote || c.is(writes)
	return s.run(args)
}
