package script

// This file keeps a script from changing what later scripts see, and an error from changing the function that
// catches it.

import (
	"errors"
	"slices"

	lua "github.com/yuin/gopher-lua"
)

func refuseChange(l *lua.LState) int {
	l.RaiseError("Attempt to modify a readonly table")
	return 0
}

// newEnvironment returns the table in which scripts look for global variables. It has none of them itself, so that
// each assignment fails.
func (in *Interpreter) newEnvironment() *lua.LTable {
	environment := in.table(functions{
		asText:   func(l *lua.LState) int { return result(l, numberAsText(l.Get(1))) },
		asNumber: func(l *lua.LState) int { return result(l, textAsNumber(l.Get(1))) },
		writable: in.changing(func(l *lua.LState) int { return result(l, l.Get(1)) }),
	})
	metatable := in.table(functions{"__newindex": refuseChange})
	metatable.RawSetString("__index", in.state.G.Global)
	in.state.SetMetatable(environment, metatable)
	return environment
}

// protect makes tables read-only.
func (in *Interpreter) protect(tables ...*lua.LTable) { in.readOnly = append(in.readOnly, tables...) }

// changing returns f, which changes its first argument, with a check that it may.
func (in *Interpreter) changing(f lua.LGFunction) lua.LGFunction {
	return func(l *lua.LState) int {
		if t, ok := l.Get(1).(*lua.LTable); ok && slices.Contains(in.readOnly, t) {
			return refuseChange(l)
		}
		return f(l)
	}
}

// pcall returns the text of an error reply, and not its table.
func (in *Interpreter) pcall(l *lua.LState) int {
	l.CheckAny(1)
	n, failure := in.try(l)
	if failure == nil {
		return n
	}
	if text, ok := field(failure, "err").(lua.LString); ok {
		failure = text
	}
	return result(l, lua.LFalse) + result(l, failure)
}

func (in *Interpreter) xpcall(l *lua.LState) int {
	handler := l.CheckFunction(2)
	l.SetTop(1)
	n, failure := in.try(l)
	if failure == nil {
		return n
	}
	l.Push(lua.LFalse)
	l.Push(handler)
	l.Push(failure)
	l.Call(1, 1)
	return 2
}

// maxNesting is how many calls of pcall may be within each other, about as in Redis.
const maxNesting = 200

// try calls the first value on the stack with the others. It pushes true and the results, or returns the error. The
// call has a thread of its own, because an error detaches all closures of its thread from their local variables.
func (in *Interpreter) try(l *lua.LState) (pushed int, failure lua.LValue) {
	if in.nesting == maxNesting {
		return 0, lua.LString("C stack overflow")
	}
	thread, cancel := l.NewThread()
	defer cancel()
	thread.SetContext(&in.budget)
	in.state, in.nesting = thread, in.nesting+1
	defer func() { in.state, in.nesting = l, in.nesting-1 }()
	l.XMoveTo(thread, l.GetTop())
	if raised, failed := errors.AsType[*lua.ApiError](thread.PCall(thread.GetTop()-1, lua.MultRet, nil)); failed {
		return 0, raised.Object
	}
	l.Push(lua.LTrue)
	thread.XMoveTo(l, thread.GetTop())
	return l.GetTop(), nil
}
