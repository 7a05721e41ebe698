// Package stepwise lets a test play the servers of a lock, one answer at a time. A call of the lock runs only while the test
// waits for it, so the test can look at the lock, move its clock or make another call between any two answers.
package stepwise

import (
	"context"
	"iter"
	"slices"
	"time"

	"driftlock/redlock"
)

// Servers is a redlock.Transport over that many servers. It serves only the calls of [Start].
type Servers int

// Len implements redlock.Transport.
func (s Servers) Len() int { return int(s) }

// Close implements redlock.Transport.
func (Servers) Close() error { return nil }

// Broadcast implements redlock.Transport. It yields what the test gives to [Question.Answer].
func (s Servers) Broadcast(ctx context.Context, req redlock.Request, _ time.Duration) iter.Seq[redlock.Reply] {
	call := ctx.Value(callKey{}).(*Call)
	return func(yield func(redlock.Reply) bool) {
		q := &Question{Request: req, Servers: int(s), call: call}
		for server := range q.Servers {
			q.Pending = append(q.Pending, server)
		}
		for len(q.Pending) > 0 && call.wait(q) && yield(q.reply) {
		}
	}
}

// A Call is a call of the lock that has returned, or waits for an answer.
type Call struct {
	Question *Question // nil: the call has returned
	Err      error     // what it has returned

	wait   func(*Question) bool
	resume func() (*Question, bool)
}

type callKey struct{}

// A Test is a *testing.T or a *rapid.T.
type Test interface{ Cleanup(func()) }

// Start runs f until the lock waits for an answer, or f returns. F must give its context to the lock.
func Start(t Test, f func(context.Context) error) *Call {
	c := new(Call)
	ctx, cancel := context.WithCancel(context.WithValue(context.Background(), callKey{}, c))
	var stop func()
	c.resume, stop = iter.Pull(func(yield func(*Question) bool) {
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

// A Question is a request that the lock has sent to all servers.
type Question struct {
	redlock.Request
	Servers int
	Pending []int // the servers that have not answered

	call  *Call
	reply redlock.Reply
}

// IsOpen reports whether the lock still waits for answers to q.
func (q *Question) IsOpen() bool { return q.call.Question == q }

// Answer gives the lock a reply, and runs the call until it waits again or returns. The question must be open.
func (q *Question) Answer(r redlock.Reply) {
	q.Pending = slices.DeleteFunc(q.Pending, func(server int) bool { return server == r.Node })
	q.reply = r
	q.call.Question, _ = q.call.resume()
}
