// Package ownlock tells the simulated servers about the locks that the code under test has made with package redlock.
package ownlock

// A World is a *world.World.
type World interface{ Busy() bool }

// Database returns the database in which a recognised lock has a key. Package world sets it.
var Database func(w World, key string) (db int, ok bool)
