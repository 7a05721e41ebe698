// Package ownlock tells the simulated servers about the locks that the code under test has made with package redlock.
package ownlock

// A World is a *world.World.
type World interface{ Busy() bool }

// Package world sets these.
var (
	// NoteOwner notes a new owner value of a lock over that many servers.
	NoteOwner func(w World, owner string, servers int)

	// IsOwner reports whether a value is an owner value of a lock over all servers.
	IsOwner func(w World, value string) bool
)
