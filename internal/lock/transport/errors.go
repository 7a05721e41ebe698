package transport

import (
	"errors"
	"fmt"

	"driftlock/internal/lock/protocol"
)

// ErrNoConnection is the reply to a request that go-redis has not begun to write. It may still do so.
var ErrNoConnection = fmt.Errorf("%w: the request was still waiting for a connection "+
	"(the server may be down, frozen or cut off; "+
	"or dials may be slow: keep a connection open with PipelineMinIdleConns and "+
	"ConnMaxLifetimeReapInterval, or else raise WithNodeTimeout; "+
	"or the pool may be full: give the lock its own client)", protocol.ErrNoAnswer)

// BlamesNode reports whether the error of a reply is a failure of the node, and not the client's own doing.
func BlamesNode(err error) bool {
	return err != errRecalled && !errors.Is(err, protocol.ErrClosed) && !errors.Is(err, protocol.ErrOverloaded)
}
