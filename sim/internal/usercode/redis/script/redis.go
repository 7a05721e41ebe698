package script

import (
	"math"
	"strconv"
	"strings"

	"driftlock/sim/internal/usercode/redis/resp"

	lua "github.com/yuin/gopher-lua"
)

// RedisVersion is the version that a simulated server claims to be.
const (
	RedisVersion       = "7.4.0"
	redisVersionNumber = 0x070400
)

const replicateAll = 3

// openRedis returns the library "redis".
func (in *Interpreter) openRedis() *lua.LTable {
	yes := func(l *lua.LState) int { return result(l, lua.LTrue) }
	t := in.table(functions{
		"call":         in.call,
		"pcall":        func(l *lua.LState) int { return result(l, in.toLua(in.execute(l))) },
		"status_reply": func(l *lua.LState) int { return result(l, in.toLua(resp.Status(l.CheckString(1)))) },
		"error_reply":  in.errorReply,
		"sha1hex":      func(l *lua.LState) int { return result(l, lua.LString(Hash(toString(l.CheckAny(1))))) },
		"setresp":      in.setResp,
		"set_repl":     in.setRepl,
		"log":          log,
		"debug":        func(*lua.LState) int { return 0 },
		"breakpoint":   func(l *lua.LState) int { return result(l, lua.LFalse) },

		"replicate_commands": yes,
		"acl_check_cmd":      yes,
	})
	for i, name := range []string{"LOG_DEBUG", "LOG_VERBOSE", "LOG_NOTICE", "LOG_WARNING"} {
		t.RawSetString(name, lua.LNumber(i))
	}
	for i, name := range []string{"REPL_NONE", "REPL_AOF", "REPL_REPLICA", "REPL_ALL"} {
		t.RawSetString(name, lua.LNumber(i))
	}
	t.RawSetString("REPL_SLAVE", t.RawGetString("REPL_REPLICA"))
	t.RawSetString("REDIS_VERSION", lua.LString(RedisVersion))
	t.RawSetString("REDIS_VERSION_NUM", lua.LNumber(redisVersionNumber))
	return t
}

func (in *Interpreter) call(l *lua.LState) int {
	reply := in.execute(l)
	if resp.IsError(reply) {
		l.Error(in.toLua(reply), 1)
	}
	return result(l, in.toLua(reply))
}

// execute executes the command that is on the stack.
func (in *Interpreter) execute(l *lua.LState) resp.Value {
	args := make([]string, l.GetTop())
	if len(args) == 0 {
		return resp.Errorf("Please specify at least one argument for this redis lib call")
	}
	for i := range args {
		switch v := l.Get(i + 1).(type) {
		case lua.LString:
			args[i] = string(v)
		case lua.LNumber:
			args[i] = string(resp.Float(float64(v)))
		default:
			return resp.Errorf("Lua redis lib command arguments must be strings or integers")
		}
	}
	return in.server.Call(args)
}

func (in *Interpreter) errorReply(l *lua.LState) int {
	text := strings.TrimPrefix(l.CheckString(1), "-")
	if !strings.Contains(text, " ") {
		text = "ERR " + text
	}
	return result(l, in.toLua(resp.Error(text)))
}

func (in *Interpreter) setResp(l *lua.LState) int {
	version := l.CheckInt(1)
	if version != 2 && version != 3 {
		l.RaiseError("RESP version must be 2 or 3.")
	}
	in.version = version
	return 0
}

func (in *Interpreter) setRepl(l *lua.LState) int {
	if l.CheckInt(1) != replicateAll {
		in.refuseIfUnsimulated("redis.set_repl")
	}
	return 0
}

// log checks its arguments. A simulated server keeps no log.
func log(l *lua.LState) int {
	if l.GetTop() < 2 {
		l.RaiseError("redis.log() requires two arguments or more.")
	}
	if level := l.CheckInt(1); level < 0 || level > 3 {
		l.RaiseError("Invalid debug level.")
	}
	return 0
}

// toLua converts a reply to a value for the script.
func (in *Interpreter) toLua(reply resp.Value) lua.LValue {
	if in.version == 3 {
		if v, ok := in.resp3ToLua(reply); ok {
			return v
		}
	}
	switch r := reply.(type) {
	case resp.Null, resp.NullArray:
		return lua.LFalse
	case resp.Int:
		return lua.LNumber(r)
	case resp.Bulk, resp.Double, resp.Verbatim:
		return lua.LString(resp.Text(r))
	case resp.Status:
		return in.tagged("ok", lua.LString(r))
	case resp.Error:
		return in.tagged("err", lua.LString(r))
	}
	items := resp.Items(reply)
	t := in.state.CreateTable(len(items), 0)
	for i, item := range items {
		t.RawSetInt(i+1, in.toLua(item))
	}
	return t
}

// resp3ToLua converts the replies that look different after redis.setresp(3).
func (in *Interpreter) resp3ToLua(reply resp.Value) (lua.LValue, bool) {
	switch r := reply.(type) {
	case resp.Null, resp.NullArray:
		return lua.LNil, true
	case resp.Double:
		f, _ := strconv.ParseFloat(string(r), 64) // the server has written it
		return in.tagged("double", lua.LNumber(f)), true
	case resp.Pairs:
		return in.toLua(resp.Paired(r)), true
	case resp.PairedMap:
		return in.toLua(resp.Map(r)), true
	case resp.Map:
		t := in.state.NewTable()
		for i := 0; i < len(r); i += 2 {
			t.RawSet(in.toLua(r[i]), in.toLua(r[i+1]))
		}
		return in.tagged("map", t), true
	case resp.Set:
		t := in.state.NewTable()
		for _, member := range r {
			t.RawSet(in.toLua(member), lua.LTrue)
		}
		return in.tagged("set", t), true
	}
	return nil, false
}

func (in *Interpreter) tagged(tag string, v lua.LValue) *lua.LTable {
	t := in.state.CreateTable(0, 1)
	t.RawSetString(tag, v)
	return t
}

// maxDepth ends the conversion of a table that contains itself.
const maxDepth = 1000

// fromLua converts the result of a script to a reply.
func (in *Interpreter) fromLua(v lua.LValue, depth int) resp.Value {
	switch v := v.(type) {
	case lua.LString:
		return resp.Bulk(v)
	case lua.LNumber:
		return resp.Int(truncate(v))
	case lua.LBool:
		if in.version == 3 {
			return resp.Bool(v)
		}
		if v {
			return resp.Int(1)
		}
	case *lua.LTable:
		if depth == maxDepth {
			in.budget.steps = maxSteps // so that a table which contains itself twice ends too
		}
		if in.budget.steps >= maxSteps {
			return resp.Errorf("reached lua stack limit")
		}
		return in.fromTable(v, depth+1)
	}
	return resp.Null{}
}

func (in *Interpreter) fromTable(t *lua.LTable, depth int) resp.Value {
	if text, ok := field(t, "err").(lua.LString); ok {
		return resp.Error(text)
	}
	if text, ok := field(t, "ok").(lua.LString); ok {
		return resp.Status(text)
	}
	if n, ok := field(t, "double").(lua.LNumber); ok {
		return resp.Float(float64(n))
	}
	var items []resp.Value
	if m, ok := field(t, "map").(*lua.LTable); ok {
		for key, value := range pairs(m) {
			items = append(items, in.fromLua(key, depth), in.fromLua(value, depth))
		}
		return resp.Map(items)
	}
	if set, ok := field(t, "set").(*lua.LTable); ok {
		for member := range pairs(set) {
			items = append(items, in.fromLua(member, depth))
		}
		return resp.Set(items)
	}
	for i := 1; t.RawGetInt(i) != lua.LNil; i++ {
		items = append(items, in.fromLua(t.RawGetInt(i), depth))
	}
	return resp.Array(items)
}

// truncate converts a number as amd64 does. Go leaves the result of an overflow to the processor.
func truncate(n lua.LNumber) int64 {
	if math.Abs(float64(n)) < 1<<63 {
		return int64(n)
	}
	return math.MinInt64
}
