package world

import (
	"context"
	"time"
)

// A FakeCall is a request to a user's fake.
type FakeCall struct {
	Server, Request string

	// Serve runs the user's function on the server, whose wall clock shows now.
	Serve func(now time.Time) (result any, err error)
}

// A ServedCall is a FakeCall whose function is running.
type ServedCall struct {
	Request *Request // nil: a check of the test has made the call
	Server  int      // its place in the scenario
}

// CallFake returns nil if the call's Serve has returned and its reply has arrived.
func (p *Process) CallFake(ctx context.Context, call FakeCall) error {
	return p.w.driver.CallFake(ctx, p, call)
}
