package server

import (
	"math"
	"strings"

	"driftlock/sim/internal/usercode/redis/keyspace"
	"driftlock/sim/internal/usercode/redis/resp"
)

func init() {
	define(keyspace.None, []row{
		{"expire key int ...", writes, inSeconds.expire},
		{"pexpire key int ...", writes, inMillis.expire},
		{"expireat key int ...", writes, atSecond.expire},
		{"pexpireat key int ...", writes, atMilli.expire},
		{"ttl key", reads, inSeconds.ttl},
		{"pttl key", reads, inMillis.ttl},
		{"expiretime key", reads, atSecond.ttl},
		{"pexpiretime key", reads, atMilli.ttl},
		{"persist key", writes, (*session).persist},

		{"hexpire key int FIELDS count field...", writes, inSeconds.expireFields},
		{"hpexpire key int FIELDS count field...", writes, inMillis.expireFields},
		{"hexpireat key int FIELDS count field...", writes, atSecond.expireFields},
		{"hpexpireat key int FIELDS count field...", writes, atMilli.expireFields},
		{"httl key FIELDS count field...", reads, inSeconds.fieldTTLs},
		{"hpttl key FIELDS count field...", reads, inMillis.fieldTTLs},
		{"hexpiretime key FIELDS count field...", reads, atSecond.fieldTTLs},
		{"hpexpiretime key FIELDS count field...", reads, atMilli.fieldTTLs},
		{"hpersist key FIELDS count field...", writes, (*session).persistFields},
	})
}

// A timeForm is one of the four ways to say when a key expires.
type timeForm struct {
	option   string // of SET
	unit     int64  // in milliseconds
	relative bool
}

var (
	inSeconds = timeForm{"ex", 1000, true}
	inMillis  = timeForm{"px", 1, true}
	atSecond  = timeForm{"exat", 1000, false}
	atMilli   = timeForm{"pxat", 1, false}
)

// The replies about a TTL that are no time.
const (
	noTTL   resp.Int = -1
	missing resp.Int = -2
)

func (f timeForm) origin(s *session) int64 {
	if f.relative {
		return s.keys.Now()
	}
	return 0
}

// when converts a time to Unix milliseconds, unless that overflows.
func (f timeForm) when(s *session, n int64) (when int64, ok bool) {
	ok = math.MinInt64/f.unit <= n && n <= math.MaxInt64/f.unit && !overflows(n*f.unit, f.origin(s))
	return min(n*f.unit+f.origin(s), keyspace.Never-1), ok
}

func errExpireTime(command string) resp.Error {
	return resp.Errorf("invalid expire time in '%s' command", command)
}

// expiryOption returns the time that EX, PX, EXAT or PXAT gives, or keyspace.Never.
func (s *session) expiryOption(command string, o options) (when int64, bad resp.Value) {
	for _, f := range []timeForm{inSeconds, inMillis, atSecond, atMilli} {
		if !o.has(f.option) {
			continue
		}
		text := o.value(f.option, "")
		if !isInteger(text) {
			return 0, errInteger
		}
		when, ok := f.when(s, integer(text))
		if !ok || integer(text) <= 0 {
			return 0, errExpireTime(command)
		}
		return when, nil
	}
	return keyspace.Never, nil
}

var expireGrammar = grammar{"nx": 0, "xx": 0, "gt": 0, "lt": 0}

// mayMove reports whether the options of EXPIRE allow it to move an expiry.
func mayMove(o options, from, to int64) bool {
	switch {
	case o.has("nx") && from != keyspace.Never, o.has("xx") && from == keyspace.Never:
		return false
	case o.has("gt"):
		return to > from
	case o.has("lt"):
		return to < from
	}
	return true
}

func (f timeForm) expire(s *session, args []string) resp.Value {
	o, rest := expireGrammar.parse(args[3:])
	when, ok := f.when(s, integer(args[2]))
	switch e := s.entry(args[1]); {
	case len(rest) > 0:
		return resp.Errorf("Unsupported option %s", rest[0])
	case o.has("nx") && len(o) > 1:
		return resp.Errorf("NX and XX, GT or LT options at the same time are not compatible")
	case o.has("gt") && o.has("lt"):
		return resp.Errorf("GT and LT options at the same time are not compatible")
	case !ok:
		return errExpireTime(args[0])
	case !e.Exists() || !mayMove(o, e.Expires, when):
		return resp.Int(0)
	case !f.relative && when <= s.keys.Now():
		s.keys.ExpireNow(s.key(args[1]))
	default:
		s.keys.Expire(s.key(args[1]), when)
	}
	return resp.Int(1)
}

func (f timeForm) ttl(s *session, args []string) resp.Value {
	e := s.entry(args[1])
	switch {
	case !e.Exists():
		return missing
	case e.Expires == keyspace.Never:
		return noTTL
	}
	return resp.Int((e.Expires - f.origin(s) + f.unit/2) / f.unit)
}

func (s *session) persist(args []string) resp.Value {
	if s.entry(args[1]).Expires == keyspace.Never {
		return resp.Int(0)
	}
	s.keys.Expire(s.key(args[1]), keyspace.Never)
	return resp.Int(1)
}

// eachField returns the replies for a list "FIELDS count field...". It calls reply for the fields that exist.
func (s *session) eachField(name string, list []string, reply func(field string, expires int64) resp.Int) resp.Value {
	switch _, bad := s.typed(name, keyspace.Hash); {
	case bad != nil:
		return bad
	case len(list) < 3 || !strings.EqualFold(list[0], "fields"):
		return resp.Errorf("Mandatory argument FIELDS is missing or not at the right position")
	case integer(list[1]) != int64(len(list)-2):
		return resp.Errorf("The `numfields` parameter must match the number of arguments")
	}
	var replies resp.Array
	for _, field := range list[2:] {
		if s.call("hexists", name, field) == resp.Int(0) {
			replies = append(replies, missing)
		} else {
			replies = append(replies, reply(field, s.entry(name).FieldExpires(field)))
		}
	}
	return replies
}

func (s *session) setFieldExpiry(name string, when int64, fields ...string) {
	s.keys.Put(s.key(name), s.entry(name).WithFieldExpiry(when, fields...))
}

func (f timeForm) expireFields(s *session, args []string) resp.Value {
	const latest = 1<<46 - 1
	const unchanged, changed, deleted = 0, 1, 2
	o, list := expireGrammar.parse(args[3:])
	when, ok := f.when(s, integer(args[2]))
	switch {
	case len(o) > 1:
		return errSyntax
	case integer(args[2]) < 0:
		return resp.Errorf("invalid expire time, must be >= 0")
	case !ok || when > latest:
		return errExpireTime(args[0])
	}
	return s.eachField(args[1], list, func(field string, expires int64) resp.Int {
		switch {
		case !mayMove(o, expires, when):
			return unchanged
		case when <= s.keys.Now():
			s.call("hdel", args[1], field)
			return deleted
		}
		s.setFieldExpiry(args[1], when, field)
		return changed
	})
}

func (f timeForm) fieldTTLs(s *session, args []string) resp.Value {
	return s.eachField(args[1], args[2:], func(_ string, expires int64) resp.Int {
		if expires == keyspace.Never {
			return noTTL
		}
		return resp.Int((expires - f.origin(s) + f.unit - 1) / f.unit)
	})
}

func (s *session) persistFields(args []string) resp.Value {
	return s.eachField(args[1], args[2:], func(field string, expires int64) resp.Int {
		if expires == keyspace.Never {
			return noTTL
		}
		s.setFieldExpiry(args[1], keyspace.Never, field)
		return 1
	})
}
