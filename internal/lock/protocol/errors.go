package protocol

import (
	"errors"
	"fmt"
)

// Errors that a Reply carries.
var (
	ErrNoAnswer = errors.New("no answer") // the request may have been executed
	ErrUnsent   = errors.New("not sent")  // the request was certainly not executed
)

// Errors with which a transport or a node refuses a request. Package redlock documents them.
var (
	ErrOverloaded  = errors.New("too many requests wait in this process")
	ErrClosed      = errors.New("Close was called on this lock") //lint:ignore ST1005 Close is a method of the lock.
	ErrBadArgument = errors.New("bad argument")
)

// IsUnanswered reports whether a request has failed without an error reply of the node.
func IsUnanswered(err error) bool {
	return errors.Is(err, ErrNoAnswer) || errors.Is(err, ErrUnsent)
}

// MayArriveLate reports whether a request that has failed with err may have been executed, or still will be.
func MayArriveLate(err error) bool {
	return errors.Is(err, ErrNoAnswer) && !errors.Is(err, ErrUnsent)
}

// BadArgument returns an ErrBadArgument. Say what is wrong, and what is allowed.
func BadArgument(format string, args ...any) error {
	return fmt.Errorf("redlock: %w: "+format, append([]any{ErrBadArgument}, args...)...)
}
