package properties

// How a test plays the servers of a lock, one answer at a time. A call of the lock runs only while the test waits for it, so
// the test can look at the lock, move its clock or make another call between any two answers.

import (
	"context"
	"iter"
	"slices"
	"time"

	"driftlock/redlock"

	"pgregory.net/rapid"
)

// playedServers is a redlock.Transport over that many servers. It serves only the calls of startCall.
type playedServers int

// Len implements redlock.Transport.
func (s playedServers) Len() int { return int(s) }

// Close implements redlock.Transport.
func (playedServers) Close() error { return nil }

// Broadcast implements redlock.Transport. It yields what the test gives to broadcast.Answer.
func (s playedServers) Broadcast(ctx context.Context, req redlock.Request, _ time.Duration) iter.Seq[redlock.Reply] {
	call := ctx.Value(callKey{}).(*steppedCall)
	return func(yield func(redlock.Reply) bool) {
		q := &broadcast{Request: req, Servers: int(s), call: call}
		for server := range q.Servers {
			q.Pending = append(q.Pending, server)
		}
		for len(q.Pending) > 0 && call.wait(q) && yield(q.reply) {
		}
	}
}

// A steppedCall is a call of the lock that has returned, or waits for an answer.
type steppedCall struct {
	Question *broadcast // nil: the call has returned
	Err      error      // what it has returned

	wait   func(*broadcast) bool
	resume func() (*broadcast, bool)
}

type callKey struct{}

// startCall runs f until the lock waits for an answer, or f returns. F must give its context to the lock.
func startCall(t *rapid.T, f func(context.Context) error) *steppedCall {
	c := new(steppedCall)
	ctx, cancel := context.WithCancel(context.WithValue(context.Background(), callKey{}, c))
	var stop func()
	c.resume, stop = iter.Pull(func(yield func(*broadcast) bool) {
		c.wait = yield
		c.Err = f(ctx)
	})
	t.Cleanup(func() {
		cancel()
		stop()
	})
	c.Question, _ = c.resume()
	return c
}

// A broadcast is a request that the lock has sent to all servers.
type broadcast struct {
	redlock.Request
	Servers int
	Pending []int // the servers that have not answered

	call  *steppedCall
	reply redlock.Reply
}

// IsOpen reports whether the lock still waits for answers to q.
func (q *broadcast) IsOpen() bool { return q.call.Question == q }

// Answer gives the lock a reply, and runs the call until it waits again or returns. The question must be open.
func (q *broadcast) Answer(r redlock.Reply) {
	q.Pending = slices.DeleteFunc(q.Pending, func(server int) bool { return server == r.Node })
	q.reply = r
	q.call.Question, _ = q.call.resume()
}
