// Package jsonfile decodes the JSON files that people write or edit. Field names match in any letter
// case, scalars may have quotes, and an error names the field and what it expects.
package jsonfile

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
)

// A Reader decodes one kind of file. It needs only Hint.
type Reader struct {
	Hint func(word string, known []string) string // suggests a field for an unknown one, as spell.Hint does

	Scalars  *json.Unmarshalers // tried before those of this package
	Expected map[string]string  // what a field expects, by the name of its type

	// Elsewhere returns the path at which an unknown field belongs, or "".
	Elsewhere func(jsontext.Pointer) string

	// AllowForeign ignores unknown fields, unless they look like a misspelling of a known one.
	AllowForeign bool
}

// AtMost returns an entry for Reader.Scalars that refuses a list of more than n values of type T before it has decoded
// the rest. The size of a file does not bound its memory well, because the three bytes "{}," make a whole T. The error
// reads as in "a scenario has at most 64 clients".
func AtMost[T any](owner string, n int64, elements string) *json.Unmarshalers {
	return json.UnmarshalFromFunc(func(d *jsontext.Decoder, _ *T) error {
		if kind, before := d.StackIndex(d.StackDepth()); kind == '[' && before >= n {
			return fmt.Errorf("%s has at most %d %s", owner, n, elements)
		}
		return errors.ErrUnsupported // the default decoder reads the value
	})
}

// Options returns the reader's spellings as options of package json.
func (r Reader) Options() json.Options {
	return json.JoinOptions(
		json.MatchCaseInsensitiveNames(true),
		json.WithUnmarshalers(json.JoinUnmarshalers(r.Scalars, scalars)),
	)
}

// Decode decodes the result of textfile.JSON into the struct that v points to.
func (r Reader) Decode(text []byte, v any) error {
	if err := json.Unmarshal(text, v, r.Options(), json.RejectUnknownMembers(!r.AllowForeign)); err != nil {
		return r.readable(text, err)
	}
	if r.AllowForeign {
		return r.checkNames(jsontext.NewDecoder(bytes.NewReader(text)), reflect.TypeOf(v).Elem())
	}
	return nil
}

// checkNames looks for misspelt fields in the next value, which has been decoded as a t before.
func (r Reader) checkNames(d *jsontext.Decoder, t reflect.Type) error {
	isList, isStruct := d.PeekKind() == '[', d.PeekKind() == '{' && t.Kind() == reflect.Struct
	if !isList && !isStruct {
		return d.SkipValue()
	}
	_, err := d.ReadToken()
	for err == nil && d.PeekKind() != ']' && d.PeekKind() != '}' {
		if isList {
			err = r.checkNames(d, t.Elem())
		} else {
			err = r.checkField(d, t)
		}
	}
	if err == nil {
		_, err = d.ReadToken()
	}
	return err
}

// checkField is checkNames for the next member of an object.
func (r Reader) checkField(d *jsontext.Decoder, t reflect.Type) error {
	token, err := d.ReadToken()
	if err != nil {
		return err
	}
	name := token.String()
	for known, fieldType := range fields(t) {
		if Folded(known) == Folded(name) {
			return r.checkNames(d, fieldType)
		}
	}
	if known := FieldNames(t); r.nearMiss(name, known) != "" {
		return r.unknownField(d.StackPointer(), known)
	}
	return d.SkipValue()
}
