// Package lazymap writes to maps that are made on first use, so that the zero value of a struct that has one is ready.
package lazymap

// Put stores a value in a map that may be nil.
func Put[K comparable, V any](m *map[K]V, key K, value V) {
	if *m == nil {
		*m = map[K]V{}
	}
	(*m)[key] = value
}
