package network

import (
	"maps"
	"slices"
)

// A Fate is what becomes of a message.
//
// Deprecated: Use [Delivery].
type Fate = Delivery

// Sorted returns the names of paths in order.
//
// Deprecated: Use slices.Sorted(maps.Keys(paths)).
func Sorted(paths map[string]Path) []string { return slices.Sorted(maps.Keys(paths)) }
