package proprun

import (
	"fmt"
	"reflect"
)

// A test may change the scenario that it has drawn, as with sc.Clients[0].Clock.Rate = rate. When Driftlock generates
// that scenario again with another TTL, it must make the same change. This file finds the changed fields by comparison,
// and copies them.

// edits are the fields that a test has changed in any of its cases, such as ".Clients[0].Clock.Rate". One case is not
// enough, because rapid shrinks a drawn value towards the plain one that a test is likely to set.
type edits map[string]bool

func (e edits) note(path string, before, after reflect.Value) {
	switch {
	case reflect.DeepEqual(before.Interface(), after.Interface()):
	case hasFields(before):
		for i := range before.NumField() {
			e.note(path+"."+before.Type().Field(i).Name, before.Field(i), after.Field(i))
		}
	case before.Kind() == reflect.Slice && after.Len() >= before.Len():
		for i := range before.Len() {
			e.note(fmt.Sprintf("%s[%d]", path, i), before.Index(i), after.Index(i))
		}
	default:
		e[path] = true
	}
}

// repeat gives v what after has in the edited fields, and the elements that were appended to before.
func (e edits) repeat(path string, v, before, after reflect.Value) {
	switch {
	case e[path]:
		v.Set(after)
	case hasFields(v):
		for i := range v.NumField() {
			e.repeat(path+"."+v.Type().Field(i).Name, v.Field(i), before.Field(i), after.Field(i))
		}
	case v.Kind() == reflect.Slice: // after is no shorter than before, or the list would count as edited
		for i := range min(v.Len(), before.Len()) {
			e.repeat(fmt.Sprintf("%s[%d]", path, i), v.Index(i), before.Index(i), after.Index(i))
		}
		v.Set(reflect.AppendSlice(v, after.Slice(before.Len(), after.Len())))
	}
}

// hasFields is false for a struct such as a clock.Rate, which is one value.
func hasFields(v reflect.Value) bool {
	return v.Kind() == reflect.Struct && v.Type().Field(0).IsExported()
}
