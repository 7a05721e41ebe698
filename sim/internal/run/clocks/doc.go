// Package clocks has no code. Its folders calculate what follows from the clocks of a scenario, without running it: the
// date at the start, the skew between machines, how long a cached value may be stale, and the drift factor that they need.
//
// The simulated clocks themselves are in sim/internal/run/machine.
package clocks
