//go:build race

package racedetector

import (
	"runtime" // Deterministic: only the race detector is told.
	"unsafe"  // Deterministic: only the race detector sees the address.
)

// Enabled reports whether the program was built with -race.
const Enabled = true

// Release orders all that the caller has done before each later Acquire of the same address.
func Release[T any](address *T) { runtime.RaceReleaseMerge(unsafe.Pointer(address)) }

// Acquire orders the caller after each earlier Release of the same address.
func Acquire[T any](address *T) { runtime.RaceAcquire(unsafe.Pointer(address)) }

// IgnoreSync keeps the caller's atomic operations from ordering it with other goroutines, until ResumeSync.
func IgnoreSync() { runtime.RaceDisable() }

// ResumeSync ends what IgnoreSync began.
func ResumeSync() { runtime.RaceEnable() }

// Reports returns how many data races the detector has reported in this process.
func Reports() int { return runtime.RaceErrors() }
