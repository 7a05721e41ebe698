package script

// This file corrects gopher-lua's standard library where it differs from that of Redis, or is not repeatable.

import (
	"iter"
	"math"

	"driftlock/sim/internal/base/prng"

	lua "github.com/yuin/gopher-lua"
)

// open opens a library of gopher-lua.
func (in *Interpreter) open(library lua.LGFunction) *lua.LTable {
	l := in.state
	l.Push(l.NewFunction(library))
	l.Call(0, 1)
	defer l.Pop(1)
	return l.CheckTable(l.GetTop())
}

func (in *Interpreter) openBase() {
	l := in.state
	globals := in.open(lua.OpenBase)
	for _, name := range []string{
		"print", "_printregs", "dofile", "loadfile", "load", "loadstring", "require", "module", "newproxy",
		"collectgarbage", "getfenv", "setfenv",
	} {
		globals.RawSetString(name, lua.LNil)
	}
	l.SetFuncs(globals, functions{
		"tostring": luaToString, "tonumber": toNumber, "pcall": in.pcall, "xpcall": in.xpcall,
		"unpack":       limitResults(builtin(globals, "unpack")),
		"rawset":       in.changing(builtin(globals, "rawset")),
		"setmetatable": in.changing(builtin(globals, "setmetatable")),
	})
	in.protect(coerce(globals, signatures{"unpack": "-n", "select": "n-", "tonumber": "-n", "error": "-n"}))
	in.openTable()
	in.openString()
}

func (in *Interpreter) openTable() {
	library := in.open(lua.OpenTable)
	in.state.SetFuncs(library, functions{
		"concat": concat, "foreach": forEach, "foreachi": forEachIndex, "remove": remove,
		"insert": in.changing(insert(builtin(library, "insert"))), "sort": sortList(builtin(library, "sort")),
	})
	in.protect(coerce(library, signatures{"concat": "-sn", "remove": "-n"}))
}

func insert(original lua.LGFunction) lua.LGFunction {
	return func(l *lua.LState) int {
		switch l.GetTop() {
		case 2:
		case 3:
			l.Replace(2, textAsNumber(l.Get(2)))
		default:
			l.RaiseError("wrong number of arguments to 'insert'")
		}
		return original(l)
	}
}

// remove is table.remove. That of gopher-lua, like its sort, still counts the last items after they were set to nil.
func remove(l *lua.LState) int {
	t := l.CheckTable(1)
	last := t.Len()
	at := l.OptInt(2, last)
	if at < 1 || at > last {
		return 0
	}
	return result(l, t.Remove(at))
}

func sortList(original lua.LGFunction) lua.LGFunction {
	return func(l *lua.LState) int {
		t := l.CheckTable(1)
		list := l.CreateTable(t.Len(), 0)
		for i := range t.Len() {
			list.RawSetInt(i+1, t.RawGetInt(i+1))
		}
		l.Replace(1, list)
		if l.Get(2) == lua.LNil {
			l.SetTop(1)
		}
		original(l)
		for i := range t.Len() {
			t.RawSetInt(i+1, list.RawGetInt(i+1))
		}
		return 0
	}
}

func builtin(library *lua.LTable, name string) lua.LGFunction {
	return library.RawGetString(name).(*lua.LFunction).GFunction
}

// limitResults gives unpack the limit of Redis, which scripts meet that pass a long list to a command.
func limitResults(unpack lua.LGFunction) lua.LGFunction {
	const stackSize = 8000
	return func(l *lua.LState) int {
		first, last := l.OptInt(2, 1), l.OptInt(3, l.CheckTable(1).Len())
		if l.GetTop()+last-first+1 > stackSize {
			l.RaiseError("too many results to unpack")
		}
		return unpack(l)
	}
}

// pairs iterates over a table in the order of insertion. LTable.ForEach has the order of a map.
func pairs(t *lua.LTable) iter.Seq2[lua.LValue, lua.LValue] {
	return func(yield func(key, value lua.LValue) bool) {
		key, value := t.Next(lua.LNil)
		for key != lua.LNil && yield(key, value) {
			key, value = t.Next(key)
		}
	}
}

func forEach(l *lua.LState) int {
	for key, value := range pairs(l.CheckTable(1)) {
		if v := visit(l, key, value); v != lua.LNil {
			return result(l, v)
		}
	}
	return 0
}

func forEachIndex(l *lua.LState) int {
	t := l.CheckTable(1)
	for i := range t.Len() {
		if v := visit(l, lua.LNumber(i+1), t.RawGetInt(i+1)); v != lua.LNil {
			return result(l, v)
		}
	}
	return 0
}

func visit(l *lua.LState, key, value lua.LValue) lua.LValue {
	l.Push(l.CheckFunction(2))
	l.Push(key)
	l.Push(value)
	l.Call(2, 1)
	defer l.Pop(1)
	return l.Get(-1)
}

func (in *Interpreter) openMath() *lua.LTable {
	in.state.G.Global.RawSetString("math", in.state.NewTable()) // OpenMath looks for it
	t := in.open(lua.OpenMath)
	t.RawSetString("huge", lua.LNumber(math.Inf(1)))
	return in.state.SetFuncs(t, functions{"random": in.mathRandom, "randomseed": func(l *lua.LState) int {
		in.random = prng.NewStream(uint64(truncate(l.CheckNumber(1))))
		return 0
	}})
}

func (in *Interpreter) mathRandom(l *lua.LState) int {
	if l.GetTop() == 0 {
		return result(l, lua.LNumber(in.random.Next()>>11)/(1<<53))
	}
	low, high := int64(1), truncate(l.CheckNumber(1))
	if l.GetTop() > 1 {
		low, high = high, truncate(l.CheckNumber(2))
	}
	if low > high {
		l.ArgError(l.GetTop(), "interval is empty")
	}
	return result(l, lua.LNumber(prng.Between(in.random.Next(), low, high)))
}
