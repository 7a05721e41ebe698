// Package deepcopy copies a message much as encoding and decoding it would.
package deepcopy

import (
	"fmt"
	"reflect"
	"time"
)

// Of returns a copy that shares no memory with a value, except for errors and unexported pointers. Those are mostly handles,
// as in a netip.Addr. A time loses its monotonic reading.
//
// Of fails for a value that has a channel or a function, or an unexported slice, map or time.
func Of[T any](value T) (T, error) {
	var c copier
	c.detach(reflect.ValueOf(&value).Elem())
	return value, c.err
}

type copier struct {
	copies map[address]reflect.Value // so that a cycle ends
	err    error
}

type address struct {
	of reflect.Type
	at uintptr
}

// detach replaces all that a value refers to by a copy. Only the value of an unexported field is not settable.
func (c *copier) detach(v reflect.Value) {
	switch kind, isTime := v.Kind(), v.Type() == reflect.TypeFor[time.Time](); {
	case v.IsZero(), kind == reflect.Pointer && !v.CanSet():
	case kind == reflect.Interface && v.Elem().Type().Implements(reflect.TypeFor[error]()):
	case kind == reflect.Chan, kind == reflect.Func:
		c.err = fmt.Errorf("has a %v, which no network can carry: send plain data", v.Type())
	case !v.CanSet() && (isTime || kind == reflect.Slice || kind == reflect.Map):
		c.err = fmt.Errorf("has a %v in an unexported field, which can't be copied: export the field, or send bytes", v.Type())
	case isTime:
		v.Set(reflect.ValueOf(v.Interface().(time.Time).Round(0)))
	case kind == reflect.Struct:
		for _, field := range v.Fields() {
			c.detach(field)
		}
	case kind == reflect.Array:
		c.detachElements(v)
	case kind == reflect.Slice:
		v.Set(reflect.AppendSlice(reflect.MakeSlice(v.Type(), 0, v.Len()), v))
		c.detachElements(v)
	case kind == reflect.Interface && !v.CanSet():
		c.detach(v.Elem())
	case kind == reflect.Interface:
		v.Set(c.copyOf(v.Elem()))
	case kind == reflect.Pointer, kind == reflect.Map:
		c.detachReference(v)
	}
}

func (c *copier) detachElements(v reflect.Value) {
	for i := 0; i < v.Len() && v.Type().Elem().Kind() != reflect.Uint8; i++ {
		c.detach(v.Index(i))
	}
}

// detachReference is detach for a pointer or a map.
func (c *copier) detachReference(v reflect.Value) {
	at := address{v.Type(), v.Pointer()}
	if known, ok := c.copies[at]; ok {
		v.Set(known)
		return
	}
	if c.copies == nil {
		c.copies = map[address]reflect.Value{}
	}
	if v.Kind() == reflect.Pointer {
		c.copies[at] = reflect.New(v.Type().Elem())
		c.copies[at].Elem().Set(v.Elem())
		c.detach(c.copies[at].Elem())
	} else {
		c.copies[at] = reflect.MakeMap(v.Type())
		for key, value := range v.Seq2() { // Deterministic: the copy is the same in any order.
			c.copies[at].SetMapIndex(c.copyOf(key), c.copyOf(value))
		}
	}
	v.Set(c.copies[at])
}

func (c *copier) copyOf(v reflect.Value) reflect.Value {
	own := reflect.New(v.Type()).Elem()
	own.Set(v)
	c.detach(own)
	return own
}
