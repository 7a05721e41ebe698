package server

import (
	"slices"
	"strings"

	"driftlock/sim/internal/usercode/redis/keyspace"
	"driftlock/sim/internal/usercode/redis/resp"
)

// tracking is the state of CLIENT TRACKING, with which a client learns that a key it has read has changed.
type tracking struct {
	options  options // nil: off
	excepted bool    // CLIENT CACHING has reversed OPTIN or OPTOUT for the next command
	names    map[string]bool
}

var trackingGrammar = grammar{"redirect": 1, "prefix": 1, "bcast": 0, "optin": 0, "optout": 0, "noloop": 0}

func (s *session) setTracking(args []string) resp.Value {
	o, rest := trackingGrammar.parse(args[1:])
	switch mode := strings.ToLower(args[0]); {
	case len(rest) > 0, mode != "on" && mode != "off":
		return errSyntax
	case mode == "off":
		s.tracking.options = nil // Redis remembers the names
		return resp.OK
	case o.has("redirect"):
		return s.unsimulated("CLIENT TRACKING REDIRECT")
	case o.has("prefix") && !o.has("bcast"):
		return resp.Errorf("PREFIX option requires BCAST mode to be enabled")
	case o.count("bcast", "optin", "optout") > 1:
		return resp.Errorf("You can't use more than one of BCAST, OPTIN and OPTOUT")
	}
	if s.tracking.names == nil {
		s.tracking.names = map[string]bool{}
	}
	o["prefix"] = append(o["prefix"], s.tracking.options["prefix"]...)
	s.tracking.options = o
	s.listen()
	s.conn.ExpectPush()
	return resp.OK
}

func (s *session) setCaching(answer string) resp.Value {
	o := s.tracking.options
	optsIn := o.has("optin") && strings.EqualFold(answer, "yes")
	optsOut := o.has("optout") && strings.EqualFold(answer, "no")
	if !optsIn && !optsOut {
		return resp.Errorf("CLIENT CACHING YES is only valid in OPTIN mode, and NO in OPTOUT mode")
	}
	s.tracking.excepted = true
	return resp.OK
}

// track notes that the client has read a key.
func (s *session) track(key keyspace.Key) {
	t := &s.tracking
	if t.options != nil && t.options.has("optin") == t.excepted {
		t.names[key.Name] = true
		s.keys.ExpireOnTime(key)
	}
}

// invalidate tells the client that a key has changed, if it wants to know. Like Redis, it ignores the database.
func (s *session) invalidate(key keyspace.Key) {
	t := &s.tracking
	wanted := t.names[key.Name]
	delete(t.names, key.Name)
	if t.options.has("bcast") {
		prefixes := t.options["prefix"]
		isPrefix := func(prefix string) bool { return strings.HasPrefix(key.Name, prefix) }
		wanted = len(prefixes) == 0 || slices.ContainsFunc(prefixes, isPrefix)
		s.keys.ExpireOnTime(key)
	}
	ownWrite := s.srv.current == s && !s.reading
	muted := t.options == nil || s.version == 2 || ownWrite && t.options.has("noloop")
	if wanted && !muted {
		s.push(resp.Push{resp.Bulk("invalidate"), resp.Bulks(key.Name)})
	}
}
