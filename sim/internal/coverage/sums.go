package coverage

import (
	"cmp"
	"reflect"
	"slices"
)

// This file adds up what runs and shards have seen, so that no list of fields must be kept by hand.

// addTo adds more to a sum, in a way that the type decides and that does not depend on the order:
//
//   - An int is a count, and is added.
//   - A bool is true if either is.
//   - Of any other number, such as a duration, and of a string, the greater one is kept.
//   - A list of strings is a set, and is kept sorted.
//   - A map is added key by key, and a struct field by field.
//
// The owner of a field with the tag join:"-" adds it in another way. Any other slice needs that tag.
func addTo[T any](sum, more *T) { addValue(reflect.ValueOf(sum).Elem(), reflect.ValueOf(more).Elem()) }

// addAt is addTo for one key of a map, which may be nil.
func addAt[M ~map[K]V, K comparable, V any](sums *M, key K, more V) {
	if *sums == nil {
		*sums = M{}
	}
	sum := (*sums)[key]
	addTo(&sum, &more)
	(*sums)[key] = sum
}

// countOnce counts a run for each distinct key that it has.
func countOnce[K cmp.Ordered](runs *map[K]int, keys []K) {
	for _, key := range slices.Compact(slices.Sorted(slices.Values(keys))) {
		addAt(runs, key, 1)
	}
}

func addValue(sum, more reflect.Value) {
	if more.IsZero() {
		return
	}
	switch sum.Kind() {
	case reflect.Int:
		sum.SetInt(sum.Int() + more.Int())
	case reflect.Bool:
		sum.SetBool(true)
	case reflect.Int64:
		sum.SetInt(max(sum.Int(), more.Int()))
	case reflect.Uint8:
		sum.SetUint(max(sum.Uint(), more.Uint()))
	case reflect.String:
		sum.SetString(max(sum.String(), more.String()))
	case reflect.Slice:
		all := slices.Concat(sum.Interface().([]string), more.Interface().([]string))
		sum.Set(reflect.ValueOf(slices.Compact(slices.Sorted(slices.Values(all)))))
	case reflect.Pointer:
		if sum.IsNil() {
			sum.Set(reflect.New(sum.Type().Elem()))
		}
		addValue(sum.Elem(), more.Elem())
	case reflect.Map:
		addMap(sum, more)
	case reflect.Struct:
		addFields(sum, more)
	default:
		panic("coverage: no rule adds a " + sum.Type().String())
	}
}

func addMap(sums, more reflect.Value) {
	if sums.IsNil() {
		sums.Set(reflect.MakeMap(sums.Type()))
	}
	for key, value := range more.Seq2() {
		sum := reflect.New(value.Type()).Elem()
		if known := sums.MapIndex(key); known.IsValid() {
			sum.Set(known)
		}
		addValue(sum, value)
		sums.SetMapIndex(key, sum)
	}
}

// addFields adds the fields that a record has.
func addFields(sum, more reflect.Value) {
	for i := range sum.NumField() {
		if more.Field(i).IsZero() { // most are, and this is faster than a look at the tag
			continue
		}
		field := sum.Type().Field(i)
		if (field.IsExported() || field.Anonymous) && field.Tag.Get("join") != "-" {
			addValue(sum.Field(i), more.Field(i))
		}
	}
}
