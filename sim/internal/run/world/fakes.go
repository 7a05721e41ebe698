package world

import (
	"context"
	"time"
)

// This file connects sim.Call and Process.Resource to package bubble, which their packages must not import.

// A FakeCall is a request to a user's fake.
type FakeCall struct {
	Server, Request string

	// Serve runs the user's function on the server, whose wall clock shows now.
	Serve func(now time.Time) (result any, err error)
}

// A FakeCaller is the clock of a process in a bubble.
type FakeCaller interface {
	// CallFake returns nil if Serve has returned and its reply has arrived.
	CallFake(ctx context.Context, c FakeCall) error
}

// A ServedCall is a FakeCall whose function is running.
type ServedCall struct {
	Request *Request // nil: a check of the test has made the call
	Server  int      // its place in the scenario
}

// Fakes is a driver that carries such calls.
type Fakes interface {
	// ServedCall returns the call whose function the calling goroutine runs, or nil. That goroutine has exclusive
	// access to the world.
	ServedCall() *ServedCall

	// NoteResource is told that the run has a resource. Any goroutine may call it.
	NoteResource()
}
