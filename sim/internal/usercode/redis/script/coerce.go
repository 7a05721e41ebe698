package script

// Lua takes a numeral where it needs a number, and a number where it needs a string. gopher-lua does so only in some
// places, and by the rules of Go, in which "010" is 8.

import (
	"math"

	lua "github.com/yuin/gopher-lua"
)

// textAsNumber turns a numeral into a number, and leaves other values as they are.
func textAsNumber(v lua.LValue) lua.LValue {
	if text, ok := v.(lua.LString); ok {
		if n, ok := parseNumber(string(text)); ok {
			return n
		}
	}
	return v
}

// A signature has a letter for each parameter: s for a string, n for a number, - for anything else. The last one
// stands for all further parameters too.
type signature string

// coercing returns a function that converts its arguments before it calls f.
func (s signature) coercing(f lua.LGFunction) lua.LGFunction {
	return func(l *lua.LState) int {
		for i := 1; i <= l.GetTop(); i++ {
			switch s[min(i, len(s))-1] {
			case 's':
				l.Replace(i, numberAsText(l.Get(i)))
			case 'n':
				l.Replace(i, textAsNumber(l.Get(i)))
			}
		}
		return f(l)
	}
}

type signatures = map[string]signature

// coerce makes some functions of a library convert their arguments.
func coerce(library *lua.LTable, of signatures) *lua.LTable {
	for name, s := range of { // Deterministic: each function is changed in its place.
		f := library.RawGetString(name).(*lua.LFunction)
		f.GFunction = s.coercing(f.GFunction)
	}
	return library
}

// numeric is coerce for a library whose functions take only numbers.
func numeric(library *lua.LTable) *lua.LTable {
	for _, v := range pairs(library) {
		if f, ok := v.(*lua.LFunction); ok {
			f.GFunction = signature("n").coercing(f.GFunction)
		}
	}
	return library
}

// arithmetic has the metamethods of strings, which gopher-lua prefers to its own conversion.
var arithmetic = functions{
	"__add": operator("__add", func(a, b float64) float64 { return a + b }),
	"__sub": operator("__sub", func(a, b float64) float64 { return a - b }),
	"__mul": operator("__mul", func(a, b float64) float64 { return a * b }),
	"__div": operator("__div", func(a, b float64) float64 { return a / b }),
	"__mod": operator("__mod", func(a, b float64) float64 { return a - float64(math.Floor(a/b)*b) }),
	"__pow": operator("__pow", math.Pow),
	"__unm": func(l *lua.LState) int { return result(l, lua.LNumber(-operand(l, 1))) },
}

func operator(event string, op func(a, b float64) float64) lua.LGFunction {
	return func(l *lua.LState) int {
		if t, ok := l.Get(2).(*lua.LTable); ok && l.GetMetaField(t, event) != lua.LNil {
			l.Insert(l.GetMetaField(t, event), 1)
			l.Call(2, 1)
			return 1
		}
		return result(l, lua.LNumber(op(operand(l, 1), operand(l, 2))))
	}
}

func operand(l *lua.LState, i int) float64 {
	n, ok := textAsNumber(l.Get(i)).(lua.LNumber)
	if !ok {
		l.RaiseError("attempt to perform arithmetic on a %s value", l.Get(i).Type())
	}
	return float64(n)
}
