// Package shrinking declares what package space asks of a Drawer whose choices are shrunk, as rapid's are.
package shrinking

// A Drawer leaves a few choices to a shrinker, each with the calmest value as its simplest. Its scenarios suit both
// their own steps and a workload: they have no minimum validity and no demand for progress, the default drift factor,
// and clients whose clock never jumps.
type Drawer interface {
	// Count returns how many machines of a kind there are.
	Count(what string, low, high int64) int64

	// Keep returns how much to keep of a deviation that was drawn: 0, 1 or 2 halves.
	Keep(what string) (halves int64)
}
