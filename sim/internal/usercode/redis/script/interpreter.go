// Package script runs the Lua scripts of a simulated Redis server. miniredis makes a new interpreter for each call,
// which costs far more than the script, and its results depend on addresses and on the order of maps.
package script

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"driftlock/sim/internal/base/prng"
	"driftlock/sim/internal/usercode/redis/resp"

	lua "github.com/yuin/gopher-lua"
)

// A Server is what a running script reaches.
type Server interface {
	Call(args []string) resp.Value

	// Unsimulated records that the script needs something from the list of that name, and returns the error.
	Unsimulated(name string) resp.Error
}

// Unsimulated lists what scripts can use in Redis and not here. A library stands for all its functions.
var Unsimulated = []string{
	"cmsgpack", "coroutine", "os", "load", "loadstring", "collectgarbage", "gcinfo", "string.dump",
	"redis.set_repl", "cjson.new", "cjson.decode_array_with_array_mt", "cjson.decode_invalid_numbers",
	"cjson.decode_max_depth", "cjson.encode_invalid_numbers", "cjson.encode_keep_buffer", "cjson.encode_max_depth",
	"cjson.encode_number_precision", "cjson.encode_sparse_array", busyScript, frontier,
}

const (
	// busyScript names a script that takes over maxSteps instructions. Redis would answer BUSY to all others.
	busyScript = "BUSY"
	maxSteps   = 20_000_000

	frontier = "%f" // in a pattern
)

// An Interpreter runs one script at a time.
type Interpreter struct {
	state       *lua.LState // within pcall, the thread of that call
	environment *lua.LTable
	readOnly    []*lua.LTable
	random      prng.Stream
	budget      budget
	onError     *lua.LFunction // calls notePlace

	// Of the script that runs:
	server  Server
	nesting int    // calls of pcall that have not returned
	version int    // of the protocol in which it gets replies
	where   string // the place of its latest error, such as "user_script:1"
}

// New returns an interpreter whose math.random starts from seed.
func New(seed uint64) *Interpreter {
	l := lua.NewState(lua.Options{
		SkipOpenLibs: true, CallStackSize: 1024, MinimizeStackMemory: true,
		RegistrySize: 256, RegistryGrowStep: 1024, RegistryMaxSize: 1 << 20,
	})
	in := &Interpreter{state: l, random: prng.NewStream(seed), budget: budget{Context: context.Background()}}
	in.openBase()
	metatable := in.table(functions{"__index": in.global})
	l.SetMetatable(l.G.Global, metatable)
	in.protect(metatable)
	in.environment = in.newEnvironment()
	in.onError = l.NewFunction(in.notePlace)
	l.SetContext(&in.budget)
	return in
}

// Run runs a script and returns its reply.
func (in *Interpreter) Run(s *Script, server Server, keys, args []string) resp.Value {
	in.server, in.version, in.budget.steps = server, 2, 0
	l := in.state
	defer l.SetTop(0)
	l.G.Global.RawSetString("KEYS", in.list(keys))
	l.G.Global.RawSetString("ARGV", in.list(args))
	main := l.NewFunctionFromProto(s.proto)
	main.Env = in.environment
	l.Push(main)
	err := l.PCall(0, 1, in.onError)
	if in.budget.Err() != nil {
		return server.Unsimulated(busyScript)
	}
	if err != nil {
		return resp.Error(fmt.Sprintf("%s script: %s, on @%s.", errorText(err), s.Hash, in.where))
	}
	return in.fromLua(l.Get(-1), 0)
}

// list returns strings as a Lua array.
func (in *Interpreter) list(texts []string) *lua.LTable {
	t := in.state.CreateTable(len(texts), 0)
	for i, text := range texts {
		t.RawSetInt(i+1, lua.LString(text))
	}
	return t
}

// notePlace is the handler of errors that end a script.
func (in *Interpreter) notePlace(l *lua.LState) int {
	in.where = "user_script"
	for level := range 4 {
		if where := l.Where(level); strings.HasPrefix(where, in.where) {
			in.where = strings.TrimSuffix(where, ":")
			break
		}
	}
	return 1
}

func errorText(err error) string {
	raised, ok := errors.AsType[*lua.ApiError](err)
	if !ok {
		return "ERR " + err.Error()
	}
	if text, ok := field(raised.Object, "err").(lua.LString); ok {
		return string(text)
	}
	return "ERR " + toString(raised.Object)
}

// global looks up a global variable that is not set. Libraries are opened here, on first use, because each run
// starts new servers, and most scripts need few of them.
func (in *Interpreter) global(l *lua.LState) int {
	name := l.ToString(2)
	var library *lua.LTable
	switch name {
	case "redis", "server":
		library = coerce(in.openRedis(), signatures{"setresp": "n", "set_repl": "n", "log": "n-"})
	case "math":
		library = numeric(in.openMath())
	case "cjson":
		library = in.openJSON()
	case "bit":
		library = numeric(in.openBit())
	case "struct":
		library = in.openStruct()
	case "cmsgpack", "coroutine", "os":
		library = l.NewTable()
	default:
		in.refuseIfUnsimulated(name)
		l.RaiseError("Script attempted to access nonexistent global variable '%s'", name)
	}
	l.SetMetatable(library, in.table(functions{"__index": func(l *lua.LState) int {
		in.refuseIfUnsimulated(name + "." + l.ToString(2))
		return 0
	}}))
	l.G.Global.RawSetString(name, library)
	in.protect(library)
	return result(l, library)
}

func (in *Interpreter) refuseIfUnsimulated(name string) {
	library, _, _ := strings.Cut(name, ".")
	if slices.Contains(Unsimulated, name) || slices.Contains(Unsimulated, library) {
		in.state.Error(in.toLua(in.server.Unsimulated(name)), 1)
	}
}

type functions = map[string]lua.LGFunction

func (in *Interpreter) table(fs functions) *lua.LTable {
	return in.state.SetFuncs(in.state.CreateTable(0, len(fs)), fs)
}

// result ends a function that Lua has called.
func result(l *lua.LState, v lua.LValue) int {
	l.Push(v)
	return 1
}

// field returns a field of a table, and nil for other values.
func field(v lua.LValue, name string) lua.LValue {
	if t, ok := v.(*lua.LTable); ok {
		return t.RawGetString(name)
	}
	return lua.LNil
}

// A budget is a context that ends after maxSteps instructions: gopher-lua calls Done before each.
type budget struct {
	context.Context
	steps int
}

func (b *budget) Done() <-chan struct{} {
	b.steps++
	if b.steps <= maxSteps {
		return nil
	}
	done := make(chan struct{})
	close(done)
	return done
}

func (b *budget) Err() error {
	if b.steps <= maxSteps {
		return nil
	}
	return context.DeadlineExceeded
}
