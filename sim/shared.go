package sim

import (
	"fmt"
	"reflect"
)

// Shared returns a value that all processes of one run share. The first call with a name calls create, and later
// calls in that run return the same value:
//
//	shipped := sim.Shared(p, "shipped", func() *atomic.Int64 { return new(atomic.Int64) })
//
// Keep fakes and the state of your checks here rather than in variables of the test, because a test makes many runs
// and each must start fresh. The value survives the crash of a machine. If several goroutines change it, it needs a
// mutex.
//
// Shared panics if the name already has a value of another type.
func Shared[T any](p *Process, name string, create func() T) T {
	stored := p.Shared(name, func() any { return create() })
	value, hasType := stored.(T)
	if !hasType && stored != nil {
		panic(fmt.Sprintf("sim.Shared: %q is a %T, and not a %v: give each value a name of its own", name, stored, reflect.TypeFor[T]()))
	}
	return value
}
