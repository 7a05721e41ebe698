package tape

import (
	"fmt"
	"hash/fnv"
	"reflect"
	"slices"
	"strconv"
	"strings"
)

// Text prints a value for people. It has no addresses, so it is the same in each process. A long text ends in a hash of
// what is left out.
func Text(value any) string {
	const longest = 1000
	text := printer{usesMethods: true}.text(reflect.ValueOf(value), 0)
	if len(text) > longest {
		hash := fnv.New32a()
		hash.Write([]byte(text))
		text = fmt.Sprintf("%s… (%d bytes, hash %x)", text[:longest], len(text), hash.Sum32())
	}
	return strings.ToValidUTF8(text, "?")
}

// fingerprint is Text with all that a String method may hide.
func fingerprint(value any) string { return printer{}.text(reflect.ValueOf(value), 0) }

type printer struct {
	usesMethods bool
	pointers    []uintptr // that lead to the value, to end a cycle
}

func (p printer) text(v reflect.Value, depth int) string {
	const deepest = 32
	kind := v.Kind()
	switch {
	case !v.IsValid(), kind == reflect.Pointer && v.IsNil():
		return "nil"
	case depth > deepest, kind == reflect.Pointer && slices.Contains(p.pointers, v.Pointer()):
		return "…"
	case kind == reflect.Interface:
		return p.text(v.Elem(), depth)
	case p.usesMethods && v.CanInterface() && v.Type().Implements(reflect.TypeFor[fmt.Stringer]()):
		return fmt.Sprint(v)
	case p.usesMethods && (kind == reflect.Func || kind == reflect.Chan):
		return kind.String()
	case kind == reflect.Pointer:
		p.pointers = append(slices.Clip(p.pointers), v.Pointer())
		return p.text(v.Elem(), depth+1)
	case kind == reflect.String:
		return strconv.Quote(v.String())
	case kind == reflect.Struct:
		return v.Type().Name() + "{" + strings.Join(p.parts(v, depth+1), ", ") + "}"
	case kind == reflect.Map, kind == reflect.Slice, kind == reflect.Array:
		return "[" + strings.Join(p.parts(v, depth+1), ", ") + "]"
	}
	return fmt.Sprint(v)
}

// parts returns the text of each field, entry or element.
//
// Deterministic: the entries of a map are sorted.
func (p printer) parts(v reflect.Value, depth int) (texts []string) {
	switch v.Kind() {
	case reflect.Struct:
		for field, value := range v.Fields() {
			texts = append(texts, field.Name+": "+p.text(value, depth))
		}
	case reflect.Map:
		for key, value := range v.Seq2() {
			texts = append(texts, p.text(key, depth)+": "+p.text(value, depth))
		}
		slices.Sort(texts)
	default:
		for _, element := range v.Seq2() {
			texts = append(texts, p.text(element, depth))
		}
	}
	return texts
}
