package sqlnode

import (
	"context"
	"fmt"
	"time"

	"driftlock/redlock"
	"driftlock/redlock/internal/sqltext"
)

// Do implements redlock.Node. It sends one statement after the other on one connection, until one
// gets no answer. It returns within the node's timeout, even if the driver does not.
func (n *Node) Do(reqs []*redlock.Request, replies []redlock.Reply) {
	ctx, cancel := context.WithTimeout(context.Background(), n.timeout)
	defer cancel()
	conn, err := n.connect(ctx)
	if err != nil {
		n.answeredAt.Store(nil)
		unsent(replies, sqltext.RedactError(err))
		return
	}
	s := &session{Node: n, conn: conn}
	for i, r := range reqs {
		var broken error
		began := time.Now()
		if replies[i], broken = s.doInTime(ctx, *r); broken != nil {
			n.answeredAt.Store(nil)
			unsent(replies[i+1:], broken)
			n.abandon(func() { conn.Close() }) // Close waits for a statement in flight
			return
		}
		n.latency.Store(int64(time.Since(began)))
	}
	n.answeredAt.Store(new(time.Now()))
	conn.Close()
}

// doInTime executes a request, and stops waiting for the driver when ctx ends: lib/pq goes on
// reading from a silent connection. If broken is not nil, the session must not be used again.
func (s *session) doInTime(ctx context.Context, r redlock.Request) (_ redlock.Reply, broken error) {
	done := make(chan redlock.Reply, 1)
	go func() { done <- s.do(ctx, &r) }()
	select {
	case reply := <-done:
		return reply, s.broken
	case <-ctx.Done():
		why := ctx.Err()
		if conflict := s.conflict.Load(); conflict != nil {
			why = fmt.Errorf("%w, after: %w", why, *conflict)
		}
		return redlock.Reply{Err: fmt.Errorf("%w: %w", redlock.ErrNoAnswer, why)}, why
	}
}

// unsent sets the replies to requests that were certainly not executed.
func unsent(replies []redlock.Reply, why error) {
	for i := range replies {
		replies[i] = redlock.Reply{Err: fmt.Errorf("%w: %w", redlock.ErrUnsent, why)}
	}
}
