// Package resp reads and writes the protocol of Redis, in versions 2 and 3.
package resp

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/alicebob/miniredis/v2/fpconv"
)

// A Value is a reply, with the type that it has in RESP3.
type Value interface {
	// AppendTo appends the value as a version of the protocol writes it.
	AppendTo(b []byte, version int) []byte
}

// The types of replies.
type (
	Null      struct{}
	NullArray struct{} // differs from Null only in RESP2
	Bool      bool
	Int       int64
	Double    string // in decimal
	Bulk      string
	Verbatim  string
	Status    string
	Error     string
	Array     []Value
	Set       []Value
	Push      []Value
	Map       []Value // keys and values in turn
	Pairs     []Value // an array of pairs, which RESP2 has flat, as it is here
	PairedMap []Value // a Map that is an array of pairs in RESP2
	Several   []Value // replies one after another, as to SUBSCRIBE with several channels
)

// OK is the reply of a command that has nothing else to say.
const OK Status = "OK"

// Errorf returns an error with the code ERR.
func Errorf(format string, args ...any) Error { return Error("ERR " + fmt.Sprintf(format, args...)) }

// IsError reports whether v is an Error.
func IsError(v Value) bool {
	_, ok := v.(Error)
	return ok
}

// IsNull reports whether v is Null or NullArray.
func IsNull(v Value) bool { return v == Null{} || v == NullArray{} }

// Bulks returns an array of strings.
func Bulks(texts ...string) Array {
	a := make(Array, len(texts))
	for i, text := range texts {
		a[i] = Bulk(text)
	}
	return a
}

// Float returns a number as Redis writes it.
func Float(f float64) Double {
	if math.IsNaN(f) {
		return "nan" // its sign depends on the processor
	}
	if f == math.Trunc(f) && math.Abs(f) <= 1<<62 {
		return Double(strconv.FormatInt(int64(f), 10))
	}
	return Double(fpconv.Dtoa(f))
}

// Flag returns 1 or 0.
func Flag(b bool) Int {
	if b {
		return 1
	}
	return 0
}

// Text returns the content of a string or a number, and "" for other values.
func Text(v Value) string {
	switch v := v.(type) {
	case Bulk:
		return string(v)
	case Verbatim:
		return string(v)
	case Status:
		return string(v)
	case Double:
		return string(v)
	case Int:
		return strconv.FormatInt(int64(v), 10)
	}
	return ""
}

// Items returns the elements that an aggregate has in RESP2, and nil for other values.
func Items(v Value) []Value {
	switch v := v.(type) {
	case Array:
		return v
	case Set:
		return v
	case Push:
		return v
	case Map:
		return v
	case Pairs:
		return v
	case PairedMap:
		return Paired(v)
	}
	return nil
}

// Texts returns the Text of each of the Items of v.
func Texts(v Value) []string {
	var texts []string
	for _, item := range Items(v) {
		texts = append(texts, Text(item))
	}
	return texts
}

// Paired returns an array of arrays of two items.
func Paired(items []Value) Array {
	var a Array
	for pair := range slices.Chunk(items, 2) {
		a = append(a, Array(pair))
	}
	return a
}

func (v Int) AppendTo(b []byte, _ int) []byte    { return appendNumber(b, ':', int64(v)) }
func (v Bulk) AppendTo(b []byte, _ int) []byte   { return appendBlob(b, '$', string(v)) }
func (v Status) AppendTo(b []byte, _ int) []byte { return appendLine(b, '+', string(v)) }
func (v Error) AppendTo(b []byte, _ int) []byte  { return appendLine(b, '-', string(v)) }

func (Null) AppendTo(b []byte, version int) []byte      { return appendNull(b, version, '$') }
func (NullArray) AppendTo(b []byte, version int) []byte { return appendNull(b, version, '*') }

func (v Array) AppendTo(b []byte, version int) []byte { return appendItems(b, version, '*', len(v), v) }
func (v Set) AppendTo(b []byte, version int) []byte   { return appendItems(b, version, '~', len(v), v) }
func (v Push) AppendTo(b []byte, version int) []byte  { return appendItems(b, version, '>', len(v), v) }
func (v Map) AppendTo(b []byte, version int) []byte   { return appendItems(b, version, '%', len(v)/2, v) }

func (v Bool) AppendTo(b []byte, version int) []byte {
	if version == 2 {
		return Flag(bool(v)).AppendTo(b, version)
	}
	return appendLine(b, '#', strconv.FormatBool(bool(v))[:1])
}

func (v Double) AppendTo(b []byte, version int) []byte {
	if version == 2 {
		return Bulk(v).AppendTo(b, version)
	}
	return appendLine(b, ',', string(v))
}

func (v Verbatim) AppendTo(b []byte, version int) []byte {
	if version == 2 {
		return Bulk(v).AppendTo(b, version)
	}
	return appendBlob(b, '=', "txt:"+string(v))
}

func (v Pairs) AppendTo(b []byte, version int) []byte {
	if version == 2 {
		return Array(v).AppendTo(b, version)
	}
	return Paired(v).AppendTo(b, version)
}

func (v PairedMap) AppendTo(b []byte, version int) []byte {
	if version == 2 {
		return Paired(v).AppendTo(b, version)
	}
	return Map(v).AppendTo(b, version)
}

func (v Several) AppendTo(b []byte, version int) []byte {
	for _, item := range v {
		b = item.AppendTo(b, version)
	}
	return b
}

const lineEnd = "\r\n"

var oneLine = strings.NewReplacer("\r", " ", "\n", " ")

func appendLine(b []byte, kind byte, text string) []byte {
	b = append(b, kind)
	b = append(b, oneLine.Replace(text)...)
	return append(b, lineEnd...)
}

func appendNumber(b []byte, kind byte, n int64) []byte {
	b = append(b, kind)
	b = strconv.AppendInt(b, n, 10)
	return append(b, lineEnd...)
}

func appendBlob(b []byte, kind byte, text string) []byte {
	b = appendNumber(b, kind, int64(len(text)))
	b = append(b, text...)
	return append(b, lineEnd...)
}

func appendNull(b []byte, version int, kind byte) []byte {
	if version == 2 {
		return appendNumber(b, kind, -1)
	}
	return appendLine(b, '_', "")
}

func appendItems(b []byte, version int, kind byte, count int, items []Value) []byte {
	if version == 2 {
		kind, count = '*', len(items)
	}
	return Several(items).AppendTo(appendNumber(b, kind, int64(count)), version)
}
