// Package deepcopy copies a message much as encoding and decoding it would.
//
// The usual libraries copy whatever they get. This package also refuses what no network could carry, and keeps errors
// comparable with errors.Is.
package deepcopy

import (
	"errors"
	"fmt"
	"reflect"
	"time"
)

// Of returns a copy that shares no memory with a value, except for errors and the pointers in unexported fields. Those are
// mostly handles, as in a netip.Addr. A time loses its monotonic reading.
//
// Of fails for a value that has a channel or a function, or a slice, map or time in an unexported field.
func Of[T any](value T) (T, error) {
	var c copier
	c.detach(reflect.ValueOf(&value).Elem(), "")
	if c.problem != "" {
		return value, errors.New(c.problem)
	}
	return value, nil
}

type copier struct {
	copies  map[reference]reflect.Value // so that a cycle ends
	problem string
}

// A reference identifies what a pointer, map or slice refers to.
type reference struct {
	of      reflect.Type
	address uintptr
	length  int // of a slice
}

// detach replaces all that a value refers to by a copy. Field names the innermost struct field that has the value, or is "".
// Only a value in an unexported field is not settable.
func (c *copier) detach(v reflect.Value, field string) {
	kind, isTime := v.Kind(), v.Type() == reflect.TypeFor[time.Time]()
	switch {
	case v.IsZero(), isShared(v):
	case kind == reflect.Chan, kind == reflect.Func, kind == reflect.UnsafePointer:
		c.refuse(v, field, "no network can carry that, so send plain data")
	case !v.CanSet() && (isTime || kind == reflect.Slice || kind == reflect.Map):
		c.refuse(v, field, "the field is unexported, so export it, or encode the message and send bytes")
	case isTime:
		v.Set(reflect.ValueOf(v.Interface().(time.Time).Round(0)))
	case kind == reflect.Struct:
		for inner, value := range v.Fields() {
			c.detach(value, inner.Name)
		}
	case kind == reflect.Array:
		c.detachElements(v, field)
	case kind == reflect.Interface && !v.CanSet():
		c.detach(v.Elem(), field)
	case kind == reflect.Interface:
		v.Set(c.copyOf(v.Elem(), field))
	case kind == reflect.Pointer, kind == reflect.Map, kind == reflect.Slice:
		v.Set(c.copyOfTarget(v, field))
	}
}

// isShared reports whether a value that is not zero is an error, or a pointer in an unexported field.
func isShared(v reflect.Value) bool {
	if v.Kind() == reflect.Interface {
		return v.Elem().Type().Implements(reflect.TypeFor[error]())
	}
	return v.Kind() == reflect.Pointer && !v.CanSet()
}

// refuse keeps the problem that sorts first, so that the order of a map does not decide.
func (c *copier) refuse(v reflect.Value, field, advice string) {
	problem := fmt.Sprintf("it has a %v: %s", v.Type(), advice)
	if field != "" {
		problem = fmt.Sprintf("its field %s has a %v: %s", field, v.Type(), advice)
	}
	if c.problem == "" || problem < c.problem {
		c.problem = problem
	}
}

func (c *copier) detachElements(v reflect.Value, field string) {
	if v.Type().Elem().Kind() == reflect.Uint8 { // bytes refer to nothing, and there may be many
		return
	}
	for i := range v.Len() {
		c.detach(v.Index(i), field)
	}
}

// copyOfTarget returns a pointer, map or slice like v that refers to a copy.
func (c *copier) copyOfTarget(v reflect.Value, field string) reflect.Value {
	target := reference{of: v.Type(), address: v.Pointer()}
	if v.Kind() == reflect.Slice {
		target.length = v.Len()
	}
	if known, ok := c.copies[target]; ok {
		return known
	}
	if c.copies == nil {
		c.copies = map[reference]reflect.Value{}
	}
	switch v.Kind() {
	case reflect.Pointer:
		c.copies[target] = reflect.New(v.Type().Elem())
		c.copies[target].Elem().Set(v.Elem())
		c.detach(c.copies[target].Elem(), field)
	case reflect.Slice:
		c.copies[target] = reflect.AppendSlice(reflect.MakeSlice(v.Type(), 0, v.Len()), v)
		c.detachElements(c.copies[target], field)
	default:
		c.copies[target] = reflect.MakeMap(v.Type())
		for key, value := range v.Seq2() { // Deterministic: the copy is the same in any order.
			c.copies[target].SetMapIndex(c.copyOf(key, field), c.copyOf(value, field))
		}
	}
	return c.copies[target]
}

func (c *copier) copyOf(v reflect.Value, field string) reflect.Value {
	own := reflect.New(v.Type()).Elem()
	own.Set(v)
	c.detach(own, field)
	return own
}
