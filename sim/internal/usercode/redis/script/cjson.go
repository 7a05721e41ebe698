package script

import (
	"encoding/json/jsontext"
	"fmt"
	"io"
	"math"
	"regexp"
	"strconv"
	"strings"

	lua "github.com/yuin/gopher-lua"
)

// cjson is the library of that name. Objects keep the order of their members, so that runs repeat.
type cjson struct {
	l    *lua.LState
	null *lua.LUserData
}

func (in *Interpreter) openJSON() *lua.LTable {
	j := cjson{l: in.state, null: in.state.NewUserData()}
	t := in.table(functions{
		"encode": func(l *lua.LState) int { return result(l, lua.LString(j.encode(l.CheckAny(1), 1))) },
		"decode": func(l *lua.LState) int { return result(l, j.decode(checkText(l, 1))) },
	})
	t.RawSetString("null", j.null)
	return t
}

func (j cjson) encode(v lua.LValue, depth int) string {
	if v == lua.LNil || v == j.null {
		return "null"
	}
	switch v := v.(type) {
	case lua.LBool:
		return v.String()
	case lua.LString:
		return quoteJSON(string(v))
	case lua.LNumber:
		if !finite(float64(v)) {
			j.l.RaiseError("Cannot serialise number: must not be NaN or Inf")
		}
		return toString(v)
	case *lua.LTable:
		return j.encodeTable(v, depth)
	}
	j.l.RaiseError("Cannot serialise %s: type not supported", v.Type())
	return ""
}

func (j cjson) encodeTable(t *lua.LTable, depth int) string {
	if depth > maxDepth {
		j.l.RaiseError("Cannot serialise, excessive nesting (%d)", depth)
	}
	var parts []string
	if n := j.arrayLength(t); n > 0 {
		for i := range n {
			parts = append(parts, j.encode(t.RawGetInt(i+1), depth+1))
		}
		return "[" + strings.Join(parts, ",") + "]"
	}
	for key, value := range pairs(t) {
		if !lua.LVCanConvToString(key) {
			j.l.RaiseError("Cannot serialise %s: table key must be a number or string", key.Type())
		}
		parts = append(parts, quoteJSON(toString(key))+":"+j.encode(value, depth+1))
	}
	return "{" + strings.Join(parts, ",") + "}"
}

// arrayLength returns the highest key of a table whose keys are all positive integers, and otherwise 0.
func (j cjson) arrayLength(t *lua.LTable) int {
	highest, count := 0, 0
	for key := range pairs(t) {
		n, _ := key.(lua.LNumber)
		if n < 1 || float64(n) != math.Trunc(float64(n)) {
			return 0
		}
		highest = max(highest, int(truncate(n)))
		count++
	}
	if highest > max(10, 2*count) {
		j.l.RaiseError("Cannot serialise table: excessively sparse array")
	}
	return highest
}

// quoteJSON differs from Go's encoders: it escapes slashes, and keeps bytes that are not UTF-8.
func quoteJSON(text string) string {
	const special, escapes = "\"\\/\b\f\n\r\t", `"\/bfnrt`
	b := []byte{'"'}
	for _, c := range []byte(text) {
		switch i := strings.IndexByte(special, c); {
		case i >= 0:
			b = append(b, '\\', escapes[i])
		case c < ' ' || c == 0x7f:
			b = fmt.Appendf(b, `\u%04x`, c)
		default:
			b = append(b, c)
		}
	}
	return string(append(b, '"'))
}

func (j cjson) decode(text string) lua.LValue {
	d := jsontext.NewDecoder(strings.NewReader(text),
		jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	v := j.decodeValue(d)
	if _, err := d.ReadToken(); err != io.EOF {
		j.l.RaiseError("Expected the end but found invalid token at character %d", d.InputOffset()+1)
	}
	return v
}

func (j cjson) decodeValue(d *jsontext.Decoder) lua.LValue {
	if d.PeekKind() == '"' {
		raw, err := d.ReadValue()
		j.check(d, err)
		return lua.LString(unquoteJSON(string(raw)))
	}
	token, err := d.ReadToken()
	j.check(d, err)
	switch token.Kind() {
	case 't', 'f':
		return lua.LBool(token.Bool())
	case '0':
		f, _ := strconv.ParseFloat(token.String(), 64) // too large a number is infinite
		return lua.LNumber(f)
	case '[':
		return j.decodeTable(d, ']', func(t *lua.LTable) { t.Append(j.decodeValue(d)) })
	case '{':
		return j.decodeTable(d, '}', func(t *lua.LTable) { t.RawSet(j.decodeValue(d), j.decodeValue(d)) })
	}
	return j.null
}

func (j cjson) decodeTable(d *jsontext.Decoder, end jsontext.Kind, addItem func(*lua.LTable)) *lua.LTable {
	t := j.l.CreateTable(0, 0)
	for d.PeekKind() != end {
		addItem(t)
	}
	_, err := d.ReadToken()
	j.check(d, err)
	return t
}

func (j cjson) check(d *jsontext.Decoder, err error) {
	if err != nil {
		j.l.RaiseError("Expected value but found invalid token at character %d", d.InputOffset()+1)
	}
}

var escapeSequences = regexp.MustCompile(`(\\u....|\\.)+`)

// unquoteJSON decodes only the escapes of a valid string, so that bytes which are not UTF-8 stay.
func unquoteJSON(text string) string {
	return escapeSequences.ReplaceAllStringFunc(text[1:len(text)-1], func(escaped string) string {
		b, _ := jsontext.AppendUnquote(nil, `"`+escaped+`"`) // half a surrogate pair becomes U+FFFD
		return string(b)
	})
}
