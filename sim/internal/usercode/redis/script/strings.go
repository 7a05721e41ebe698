package script

// This file corrects the library "string".

import (
	"strings"

	lua "github.com/yuin/gopher-lua"
)

func (in *Interpreter) openString() {
	l := in.state
	library := in.open(lua.OpenString)
	library.RawSetString("__index", lua.LNil) // gopher-lua uses the library as the metatable of strings
	l.SetFuncs(library, functions{
		"byte": bytesOf, "format": format, "lower": mapLetters('A', 'a'), "upper": mapLetters('a', 'A'),
		"find": find(builtin(library, "find")), "match": match(builtin(library, "match")),
		"dump": func(*lua.LState) int {
			in.refuseIfUnsimulated("string.dump")
			return 0
		},
	})
	for _, name := range []string{"find", "match", "gmatch", "gsub"} {
		f := library.RawGetString(name).(*lua.LFunction)
		f.GFunction = in.withPattern(f.GFunction, name == "find")
	}
	gsub := library.RawGetString("gsub").(*lua.LFunction)
	gsub.GFunction = withCount(gsub.GFunction)
	library.RawSetString("gfind", library.RawGetString("gmatch"))
	coerce(library, signatures{
		"byte": "sn", "char": "n", "find": "ssn-", "gmatch": "s", "gsub": "sssn", "len": "s", "lower": "s",
		"match": "ssn", "rep": "sn", "reverse": "s", "sub": "sn", "upper": "s",
	})
	metatable := in.table(arithmetic)
	metatable.RawSetString("__index", library)
	l.SetMetatable(lua.LString(""), metatable)
	in.protect(library, metatable)
}

// position returns the place in a text that an index stands for, from 1. A negative one counts from the end.
func position(text string, index int) int {
	if index < 0 {
		return max(0, len(text)+1+index)
	}
	return index
}

// bytesOf is string.byte.
func bytesOf(l *lua.LState) (n int) {
	text := l.CheckString(1)
	first := position(text, l.OptInt(2, 1))
	last := min(position(text, l.OptInt(3, first)), len(text))
	for i := max(first, 1); i <= last; i++ {
		n += result(l, lua.LNumber(text[i-1]))
	}
	return n
}

// mapLetters changes the case of ASCII letters, and of no others.
func mapLetters(from, to byte) lua.LGFunction {
	return func(l *lua.LState) int {
		text := []byte(l.CheckString(1))
		for i, c := range text {
			if c-from < 26 {
				text[i] = c - from + to
			}
		}
		return result(l, lua.LString(text))
	}
}

// start moves the third argument, at which a search begins, into the text or just behind it.
func start(l *lua.LState) int {
	text := l.CheckString(1)
	at := min(max(position(text, l.OptInt(3, 1)), 1), len(text)+1)
	l.SetTop(4)
	l.Replace(3, lua.LNumber(at))
	return at
}

func find(original lua.LGFunction) lua.LGFunction {
	return func(l *lua.LState) int {
		if at := start(l); l.CheckString(2) == "" {
			return result(l, lua.LNumber(at)) + result(l, lua.LNumber(at-1))
		}
		return original(l)
	}
}

// match returns nil if nothing matches. gopher-lua's returns no value, which is a missing argument to the next call.
func match(original lua.LGFunction) lua.LGFunction {
	return func(l *lua.LState) int {
		start(l)
		if n := original(l); n > 0 {
			return n
		}
		return result(l, lua.LNil)
	}
}

// withPattern returns f with its second argument spelled so that gopher-lua reads it as Lua does.
func (in *Interpreter) withPattern(f lua.LGFunction, mayBePlain bool) lua.LGFunction {
	return func(l *lua.LState) int {
		if plain := mayBePlain && l.ToBool(4); !plain {
			l.Replace(2, lua.LString(in.respell(l.CheckString(2))))
		}
		return f(l)
	}
}

// withCount returns gsub such that a count below 1 replaces nothing. Gopher-lua takes it for no limit.
func withCount(gsub lua.LGFunction) lua.LGFunction {
	return func(l *lua.LState) int {
		if l.OptInt(4, 1) > 0 {
			return gsub(l)
		}
		l.Push(lua.LString(l.CheckString(1)))
		l.Push(lua.LNumber(0))
		return 2
	}
}

// respell escapes each "-" in a set that does not form a range, as in "[%w-]".
func (in *Interpreter) respell(pattern string) string {
	var b strings.Builder
	for rest := pattern; rest != ""; {
		n := 1
		switch {
		case strings.HasPrefix(rest, "%f"):
			in.refuseIfUnsimulated(frontier)
		case strings.HasPrefix(rest, "%b"):
			n = 4
		case rest[0] == '%':
			n = 2
		case rest[0] == '[':
			rest = respellSet(&b, rest)
			continue
		}
		n = min(n, len(rest))
		b.WriteString(rest[:n])
		rest = rest[n:]
	}
	return b.String()
}

// respellSet writes the set with which a pattern begins, up to its "]", and returns the rest.
func respellSet(b *strings.Builder, pattern string) (rest string) {
	rest = strings.TrimPrefix(pattern[1:], "^")
	b.WriteString(pattern[:len(pattern)-len(rest)])
	for first := true; rest != "" && (first || rest[0] != ']'); first = false {
		n := 1
		switch {
		case rest[0] == '%':
			n = min(2, len(rest))
		case len(rest) > 2 && rest[1] == '-' && rest[2] != ']':
			n = 3
		case rest[0] == '-', rest[0] == ']':
			b.WriteByte('%')
		}
		b.WriteString(rest[:n])
		rest = rest[n:]
	}
	return rest
}
