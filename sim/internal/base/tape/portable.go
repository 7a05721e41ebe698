package tape

import (
	"encoding"
	"reflect"
	"slices"
	"time"
)

// Portable prints a value whose generator is not at hand, so that another process can compare its own value with the text.
// It follows pointers, and leaves out the fields that are zero, so that a new field changes no text. It prints "?" for each
// part that can't be compared, and for those of the skipped types.
func Portable(value any, skipped ...reflect.Type) string {
	p := &printer{portable: &portable{skipped}, hasTwin: true}
	return Text{p.text(reflect.ValueOf(value), reflect.Value{}, 0)}.String()
}

type portable struct{ skipped []reflect.Type }

// skips reports whether a value may differ between two processes that have made the same draws.
func (p *portable) skips(v reflect.Value) bool {
	switch v.Type() {
	case reflect.TypeFor[time.Location](): // it caches the zone of the current date
		return true
	case reflect.TypeFor[time.Time](): // only a time that comes from time.Now has a monotonic reading
		return !v.CanInterface() || v.Interface() != v.Interface().(time.Time).Round(0)
	}
	switch v.Kind() {
	case reflect.Func, reflect.Chan, reflect.UnsafePointer, reflect.Uintptr:
		return true
	case reflect.Pointer:
		return isLive(v.Type().Elem()) || v.Elem().Kind() == reflect.Struct && p.skips(v.Elem())
	}
	return slices.Contains(p.skipped, v.Type())
}

// isLive reports whether a type is made to be shared by goroutines, as a client of Redis is.
func isLive(t reflect.Type) bool {
	if t.Kind() == reflect.Chan || isOfSync(t) || t.Kind() == reflect.Pointer && isOfSync(t.Elem()) {
		return true
	}
	if t.Kind() == reflect.Struct {
		for field := range t.Fields() {
			if isLive(field.Type) {
				return true
			}
		}
	}
	return false
}

func isOfSync(t reflect.Type) bool { return t.PkgPath() == "sync" || t.PkgPath() == "sync/atomic" }

// marshaled returns the text of a value that has a method for that, or "". Unlike String, that method hides nothing.
func marshaled(v reflect.Value) string {
	if !v.CanInterface() {
		return ""
	}
	value := v.Interface()
	if t, isTime := reflect.Indirect(v).Interface().(time.Time); isTime {
		value = t.UTC() // the local zone depends on the computer
	}
	marshaler, ok := value.(encoding.TextMarshaler)
	if !ok {
		return ""
	}
	text, _ := marshaler.MarshalText() // after an error, the caller prints the fields
	return string(text)
}
