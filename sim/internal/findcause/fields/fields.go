// Package fields says in which fields two scenarios differ, by the paths that "replay run --set" takes.
package fields

import (
	"bytes"
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"slices"
	"strings"
	"time"

	"driftlock/sim/scenario"
)

// A Field is one in which two scenarios differ. Its path is one that --set takes. A value that is absent is nil.
type Field struct {
	Path string         `json:"path"`
	A    jsontext.Value `json:"a"`
	B    jsontext.Value `json:"b"`
}

// descriptive are the fields that decide nothing in a run.
var descriptive = []string{
	"name", "about", "cause", "source", "claim", "expect", "clock_bound", "saved_by", "rapid_draws", "rapid_case", "remedies",
	"doubled_rate", "failed_check", "saved_with",
}

// Differing returns the fields that differ, but for those that decide nothing in a run.
func Differing(a, b scenario.Scenario) ([]Field, error) {
	return appendDifferences([]Field{}, "", a.AppendJSON(nil), b.AppendJSON(nil))
}

// Settings returns what turns a into b, each as FIELD=VALUE. Both must have the same machines.
func Settings(a, b scenario.Scenario) (list []string) {
	if len(a.Faults) != len(b.Faults) { // the removal of one changes the paths of the others
		list, a.Faults = append(list, "faults="+listText(b.Faults)), b.Faults
	}
	if len(a.Aimed) != len(b.Aimed) {
		list, a.Aimed = append(list, "aimed="+listText(b.Aimed)), b.Aimed
	}
	differing, _ := Differing(a, b) // AppendJSON writes valid JSON
	for _, f := range differing {
		list = append(list, f.Path+"="+f.newValue())
	}
	return list
}

// newValue returns B as --set reads it: a string without its quotes, and the default for a field that is absent.
func (f Field) newValue() string {
	var was, word string
	switch {
	case json.Unmarshal(f.B, &word) == nil:
		return word
	case len(f.B) > 0:
		return string(f.B)
	case json.Unmarshal(f.A, &was) != nil:
		return "null"
	}
	if _, err := time.ParseDuration(was); err == nil {
		return "0s"
	}
	return ""
}

func listText[T any](list []T) string {
	text, _ := json.Marshal(list) // it is a part of a scenario, which can be written
	return string(text)
}

// appendDifferences descends into two values as long as both are objects, or both are lists.
func appendDifferences(list []Field, path string, a, b jsontext.Value) (_ []Field, err error) {
	a, b = compact(a), compact(b)
	if bytes.Equal(a, b) || slices.Contains(descriptive, path) {
		return list, nil
	}
	if a.Kind() != b.Kind() || a.Kind() != '{' && a.Kind() != '[' {
		return append(list, Field{path, a, b}), nil
	}
	var paths []string
	ofA, ofB := map[string]jsontext.Value{}, map[string]jsontext.Value{}
	if paths, err = appendMembers(paths, ofA, path, a); err != nil {
		return nil, err
	}
	if paths, err = appendMembers(paths, ofB, path, b); err != nil {
		return nil, err
	}
	for _, member := range paths {
		if list, err = appendDifferences(list, member, ofA[member], ofB[member]); err != nil {
			return nil, err
		}
	}
	return list, nil
}

// appendMembers stores the members of an object or list by their paths, and adds the paths that are new. A machine goes
// by its name, so that the removal of one changes no other.
func appendMembers(paths []string, members map[string]jsontext.Value, path string, v jsontext.Value) ([]string, error) {
	d := jsontext.NewDecoder(bytes.NewReader(v), jsontext.AllowInvalidUTF8(true))
	if _, err := d.ReadToken(); err != nil {
		return nil, err
	}
	for i := 0; d.PeekKind() != '}' && d.PeekKind() != ']'; i++ {
		var name string
		if v.Kind() == '{' {
			token, err := d.ReadToken()
			if err != nil {
				return nil, err
			}
			name = token.String()
		}
		value, err := d.ReadValue()
		if err != nil {
			return nil, err
		}
		member := fmt.Sprintf("%s[%d]", path, i)
		if name = cmp.Or(name, nameOf(value)); name != "" {
			member = strings.TrimPrefix(path+"."+name, ".")
		}
		members[member] = value.Clone()
		if !slices.Contains(paths, member) {
			paths = append(paths, member)
		}
	}
	return paths, nil
}

func nameOf(v jsontext.Value) string {
	var named struct {
		Name string `json:"name"`
	}
	_ = json.Unmarshal(v, &named) // what is no object has no name
	return named.Name
}

func compact(v jsontext.Value) jsontext.Value {
	v = v.Clone()
	_ = v.Compact() // fails only for nil, which stays nil
	return v
}
