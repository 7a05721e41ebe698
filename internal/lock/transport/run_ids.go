package transport

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"

	"driftlock/internal/lock/protocol"
)

// An identifier is a node that can tell which server it is. The empty ID stands for none in particular.
type identifier interface {
	RunID(ctx context.Context) (string, error)
}

// A runIDCheck checks one node.
type runIDCheck struct {
	node   identifier
	index  int
	first  *sync.Map             // the index of the first node with each ID
	result atomic.Pointer[error] // nil until the node has reported its ID
}

// EnableRunIDChecks turns the check on. The transport must not have been used yet.
func (t *Transport) EnableRunIDChecks() {
	first := new(sync.Map)
	for i, r := range t.routes {
		if node, ok := r.node.(identifier); ok {
			r.runID = &runIDCheck{node: node, index: i, first: first}
		}
	}
}

// check returns an error if the node must get no request. A nil check passes.
func (c *runIDCheck) check(ctx context.Context) error {
	if c == nil {
		return nil
	}
	if result := c.result.Load(); result != nil {
		return *result
	}
	id, err := c.node.RunID(ctx)
	if err != nil {
		return fmt.Errorf("%w: asking for the server's run_id: %w", protocol.ErrUnsent, err)
	}
	if first, _ := c.first.LoadOrStore(id, c.index); id != "" && first != c.index {
		same := protocol.BadArgument("nodes %d and %d are the same server, run_id %s", first, c.index, id)
		err = fmt.Errorf("%w: %w", protocol.ErrUnsent, same)
	}
	c.result.Store(&err)
	return err
}
