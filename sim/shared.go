package sim

import (
	"fmt"
	"reflect"
)

// Shared is p.Shared with a type:
//
//	acked := sim.Shared(p, "acked", func() map[string]bool { return map[string]bool{} })
//
// All processes of a run get the value that create has made for the first. It panics if the name has a value of another type.
func Shared[T any](p *Process, name string, create func() T) T {
	stored := p.Shared(name, func() any { return create() })
	value, hasType := stored.(T)
	if !hasType && stored != nil {
		panic(fmt.Sprintf("sim.Shared: %q is a %T, and not a %v: give each value a name of its own", name, stored, reflect.TypeFor[T]()))
	}
	return value
}
