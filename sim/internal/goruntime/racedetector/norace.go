//go:build !race

package racedetector

// Enabled reports whether the program was built with -race.
const Enabled = false

// Release orders all that the caller has done before each later Acquire of the same address.
func Release[T any](address *T) {}

// Acquire orders the caller after each earlier Release of the same address.
func Acquire[T any](address *T) {}

// IgnoreSync keeps the caller's atomic operations from ordering it with other goroutines, until ResumeSync.
func IgnoreSync() {}

// ResumeSync ends what IgnoreSync began.
func ResumeSync() {}

// Reports returns how many data races the detector has reported in this process.
func Reports() int { return 0 }
