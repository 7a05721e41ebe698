package bubble

import (
	"context"
	"errors"
	"net"
	"syscall"
)

// This file has the errors of sim.Call. They are those of a real client, because code decides by them whether it retries.

// refusedError is for a request that has not reached the server and never will, so that code may safely send it again.
func (c *fakeCall) refusedError() error {
	return &net.OpError{Op: "dial", Net: "tcp", Addr: fakeAddress(c.Server), Err: fromSyscall("connect", syscall.ECONNREFUSED)}
}

// resetError is for a request that may have had its effect.
func (c *fakeCall) resetError() error {
	return &net.OpError{Op: "read", Net: "tcp", Addr: fakeAddress(c.Server), Err: fromSyscall("read", syscall.ECONNRESET)}
}

// A fakeAddress is the name of the server on which a fake lives.
type fakeAddress string

func (fakeAddress) Network() string  { return "tcp" }
func (a fakeAddress) String() string { return string(a) }

// contextError returns the error of a call whose context has ended. It matches the context's Err, which most real
// clients return, and its cause.
//
// A timeout of clock.WithTimeout is the exception, and does not match its Err, Canceled. A fake uses that function in
// place of the real client's own timeout, which code must be able to tell from a shutdown.
func contextError(ctx context.Context) error {
	cause := context.Cause(ctx)
	if errors.Is(cause, ctx.Err()) || cause == context.DeadlineExceeded {
		return cause
	}
	return endedCall{ctx.Err(), cause}
}

// An endedCall is the error of a call whose context has ended with a cause of its own.
type endedCall struct{ err, cause error }

func (e endedCall) Error() string   { return e.cause.Error() }
func (e endedCall) Unwrap() []error { return []error{e.err, e.cause} }
