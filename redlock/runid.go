// Not simulated: the lock in production.

package redlock

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
)

// WithRunIDCheck detects one server under two names. The lock asks each node on first contact which
// server it is: Redis for the run_id of INFO, any other node by its method
//
//	RunID(ctx context.Context) (string, error)
//
// Of two nodes that are one server, the one that answered later fails every request with
// ErrBadArgument, so it counts for no quorum. A node that does not tell its ID fails until it does.
// The check costs one round trip, and on Redis the permission for INFO. Clusters, nodes without the
// method and the transport of Over are not checked.
func WithRunIDCheck() Option { return func(c *config) { c.runIDs = true } }

// An identifier is a node that can tell which server it is. The empty ID stands for none in particular.
type identifier interface {
	RunID(ctx context.Context) (string, error)
}

// A runIDCheck checks one node.
type runIDCheck struct {
	node   identifier
	index  int
	first  *sync.Map             // the index of the first node with each ID
	result atomic.Pointer[error] // nil until the node has told its ID
}

// checkRunIDs turns the check on. The transport must not have been used yet.
func (t *transport) checkRunIDs() {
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
		return fmt.Errorf("%w: asking for the server's run_id: %w", ErrUnsent, err)
	}
	if first, _ := c.first.LoadOrStore(id, c.index); id != "" && first != c.index {
		same := badArgument("nodes %d and %d are the same server, run_id %s", first, c.index, id)
		err = fmt.Errorf("%w: %w", ErrUnsent, same)
	}
	c.result.Store(&err)
	return err
}

// RunID implements identifier. A cluster has no ID.
func (n *redisNode) RunID(ctx context.Context) (string, error) {
	if n.cluster != nil {
		return "", nil
	}
	info, err := n.client.Info(ctx, "server").Result()
	if err != nil {
		return "", redact(err)
	}
	for line := range strings.Lines(info) {
		if id, ok := strings.CutPrefix(strings.TrimSpace(line), "run_id:"); ok {
			return id, nil
		}
	}
	return "", errors.New("INFO has no run_id")
}
