package script

// This file converts between numbers and text as the C library under Redis does.

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"

	"driftlock/sim/internal/usercode/redis/resp"

	lua "github.com/yuin/gopher-lua"
)

// roundedNumber returns a number as Lua writes it, with 14 digits.
func roundedNumber(f float64) string {
	if !finite(f) {
		return string(resp.Float(f))
	}
	return strconv.FormatFloat(f, 'g', 14, 64)
}

func finite(f float64) bool { return !math.IsInf(f, 0) && !math.IsNaN(f) }

// numberAsText turns a number into a string, and leaves other values as they are.
func numberAsText(v lua.LValue) lua.LValue {
	if n, ok := v.(lua.LNumber); ok {
		return lua.LString(roundedNumber(float64(n)))
	}
	return v
}

// toString writes no addresses, because they differ in each run.
func toString(v lua.LValue) string {
	switch v.Type() {
	case lua.LTNil, lua.LTBool, lua.LTNumber, lua.LTString:
		return numberAsText(v).String()
	}
	return v.Type().String() + ": 0x0"
}

func luaToString(l *lua.LState) int {
	v := l.CheckAny(1)
	if l.GetMetaField(v, "__tostring") != lua.LNil {
		return result(l, l.ToStringMeta(v))
	}
	return result(l, lua.LString(toString(v)))
}

// checkText returns an argument that must be a string or a number.
func checkText(l *lua.LState, i int) string {
	l.CheckTypes(i, lua.LTString, lua.LTNumber)
	return toString(l.Get(i))
}

func toNumber(l *lua.LState) int {
	v := l.CheckAny(1)
	if base := l.OptInt(2, 10); base != 10 {
		digits := strings.ToLower(strings.TrimSpace(checkText(l, 1)))
		if base == 16 {
			digits = strings.TrimPrefix(digits, "0x")
		}
		n, err := strconv.ParseUint(digits, base, 64)
		if err != nil && !errors.Is(err, strconv.ErrRange) {
			return result(l, lua.LNil)
		}
		return result(l, lua.LNumber(n))
	}
	if n, ok := textAsNumber(v).(lua.LNumber); ok {
		return result(l, n)
	}
	return result(l, lua.LNil)
}

func parseNumber(text string) (n lua.LNumber, ok bool) {
	if text == "" {
		return 0, false
	}
	if whole, err := strconv.Atoi(text); err == nil && whole != 0 { // the usual case; "-0" needs a float
		return lua.LNumber(whole), true
	}
	text = strings.ToLower(strings.TrimSpace(text))
	if strings.Contains(text, "_") { // only Go allows it between digits
		return 0, false
	}
	if strings.Contains(text, "0x") && !strings.Contains(text, "p") {
		text += "p0"
	}
	f, err := strconv.ParseFloat(text, 64)
	return lua.LNumber(f), err == nil || errors.Is(err, strconv.ErrRange)
}

// concat is table.concat.
func concat(l *lua.LState) int {
	t := l.CheckTable(1)
	var parts []string
	for i, last := l.OptInt(3, 1), l.OptInt(4, t.Len()); i <= last; i++ {
		v := t.RawGetInt(i)
		if !lua.LVCanConvToString(v) {
			l.RaiseError("invalid value (%s) at index %d in table for 'concat'", v.Type(), i)
		}
		parts = append(parts, toString(v))
	}
	return result(l, lua.LString(strings.Join(parts, l.OptString(2, ""))))
}

var (
	directive = regexp.MustCompile(`%[-+ #0]*\d{0,2}(\.\d{0,2})?.?`)
	quoted    = strings.NewReplacer(`"`, `\"`, `\`, `\\`, "\n", "\\\n", "\r", `\r`, "\x00", `\000`)
)

// format is string.format.
func format(l *lua.LState) int {
	i := 1
	return result(l, lua.LString(directive.ReplaceAllStringFunc(checkText(l, 1), func(d string) string {
		if d == "%%" {
			return "%"
		}
		i++
		return formatArgument(l, i, d[:len(d)-1], d[len(d)-1:])
	})))
}

func formatArgument(l *lua.LState, i int, flags, verb string) string {
	if verb != "s" && verb != "q" && i <= l.GetTop() {
		l.Replace(i, textAsNumber(l.Get(i)))
	}
	switch verb {
	case "d", "i":
		return fmt.Sprintf(flags+"d", truncate(l.CheckNumber(i)))
	case "u":
		return fmt.Sprintf(flags+"d", uint64(truncate(l.CheckNumber(i))))
	case "o", "x", "X":
		return fmt.Sprintf(flags+verb, uint64(truncate(l.CheckNumber(i))))
	case "c":
		return string([]byte{byte(truncate(l.CheckNumber(i)))})
	case "e", "E", "f", "g", "G":
		f := float64(l.CheckNumber(i))
		if !finite(f) {
			return roundedNumber(f)
		}
		if !strings.Contains(flags, ".") {
			flags += ".6"
		}
		return fmt.Sprintf(flags+verb, f)
	case "s":
		return fmt.Sprintf(flags+verb, checkText(l, i))
	case "q":
		return `"` + quoted.Replace(checkText(l, i)) + `"`
	}
	l.RaiseError("invalid option '%%%s' to 'format'", verb)
	return ""
}
