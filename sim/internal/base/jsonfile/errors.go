package jsonfile

import (
	"bytes"
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"iter"
	"reflect"
	"strconv"
	"strings"
)

// readable returns an error that names the field, and says what it expects.
func (r Reader) readable(text []byte, err error) error {
	if bad, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		line := 1 + bytes.Count(text[:bad.ByteOffset], []byte("\n"))
		return fmt.Errorf("%sline %d: %w%s", pathOf(bad.JSONPointer), line, bad.Err, syntaxHint(bad))
	}
	bad, ok := errors.AsType[*json.SemanticError](err)
	if !ok {
		return err
	}
	path := pathOf(bad.JSONPointer)
	switch {
	case errors.Is(err, json.ErrUnknownName):
		return r.unknownField(bad.JSONPointer, FieldNames(bad.GoType))
	case bad.Err != nil:
		return fmt.Errorf("%s%w", path, bad.Err)
	}
	want := cmp.Or(r.Expected[bad.GoType.String()], expected[bad.GoType.String()], expected[bad.GoType.Kind().String()])
	return fmt.Errorf("%sgot %.40s, want %s", path, cmp.Or(string(bad.JSONValue), bad.JSONKind.String()), want)
}

// syntaxHint returns the remedy for a common mistake in JSON, or "".
func syntaxHint(bad *jsontext.SyntacticError) string {
	switch text := bad.Err.Error(); {
	case strings.Contains(text, "invalid UTF-8"), strings.Contains(text, `'\x00'`):
		return ": save the file as UTF-8"
	case strings.Contains(text, "'#'"):
		return ": a comment begins with //"
	case strings.ContainsAny(text, "“”„‘’"), strings.Contains(text, `'\''`), strings.Contains(text, `expecting '"'`):
		return `: names and text need straight double quotes, as in "ttl": "10s"`
	case strings.Contains(text, "invalid character"), errors.Is(bad.Err, jsontext.ErrNonStringName):
		return `: the file is JSON, with commas between values, and quotes around all but plain numbers such as 0.01`
	}
	return ""
}

// unknownField returns the error for a field that is none of the known ones.
func (r Reader) unknownField(p jsontext.Pointer, known []string) error {
	hint := r.nearMiss(p.LastToken(), known)
	if r.Elsewhere != nil && r.Elsewhere(p) != "" {
		hint = fmt.Sprintf(" (did you mean %q?)", r.Elsewhere(p))
	}
	return fmt.Errorf("%sno such field%s; allowed are %s", pathOf(p), hint, strings.Join(known, ", "))
}

func (r Reader) nearMiss(name string, known []string) string {
	return r.Hint(fmt.Sprintf("%.40s", strings.ToLower(name)), known)
}

// expected says what a field of a type expects.
var expected = map[string]string{
	"clock.Duration": `a duration in quotes, such as "10s"`,
	"time.Time":      `a time in quotes, such as "2026-01-31T12:00:00Z"`,
	"float64":        "a number",
	"string":         "text in quotes",
	"bool":           "true or false",
	"int":            "a whole number",
	"int64":          "a whole number",
	"uint64":         "a whole number from 0 to 18446744073709551615",
	"slice":          "a list […]",
	"struct":         "an object {…}",
	"map":            "an object {…}",
}

// FieldNames returns the names that the fields of a struct have in JSON.
func FieldNames(t reflect.Type) (names []string) {
	for name := range fields(t) {
		names = append(names, name)
	}
	return names
}

// fields yields the name in JSON and the type of each field of a struct.
func fields(t reflect.Type) iter.Seq2[string, reflect.Type] {
	return func(yield func(string, reflect.Type) bool) {
		for _, f := range reflect.VisibleFields(t) {
			name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
			if name != "" && name != "-" && !yield(name, f.Type) {
				return
			}
		}
	}
}

// pathOf converts /nodes/2/clock to "nodes[2].clock: ".
func pathOf(p jsontext.Pointer) (path string) {
	for token := range p.Tokens() {
		if len(path) > 200 {
			path += "…"
			break
		}
		if _, err := strconv.Atoi(token); err == nil {
			path += "[" + token + "]"
		} else {
			path += "." + strings.Trim(fmt.Sprintf("%.40q", token), `"`)
		}
	}
	if path == "" {
		return ""
	}
	return strings.TrimPrefix(path, ".") + ": "
}
