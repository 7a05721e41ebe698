// Package yours stands for the module of somebody who uses the simulator. It has a lock with
// two common bugs, and tests of it. simtest/module_test.go builds it in another folder and runs
// the tests.
package yours

import (
	"context"
	"errors"
	"fmt"
	"time"

	"driftlock/redlock"

	"github.com/jonboulle/clockwork"
)

// A Lock is a quorum lock with two bugs: the TTL counts from the answers and not from the
// requests, and the lock makes no allowance for clock drift.
type Lock struct {
	Nodes   redlock.Transport
	Clock   clockwork.Clock
	Random  func() uint64
	Timeout time.Duration // for the answer of a node
}

// Held is a lock that somebody has.
type Held struct {
	Key, Owner string
	Until      time.Time
}

// ErrTaken means that too few nodes granted the lock.
var ErrTaken = errors.New("yours: taken")

// Lock tries once.
func (l *Lock) Lock(ctx context.Context, key string, ttl time.Duration) (Held, error) {
	h := Held{Key: key, Owner: fmt.Sprintf("%016x%016x", l.Random(), l.Random())}
	granted := 0
	for r := range l.Nodes.Broadcast(ctx, redlock.Request{Op: redlock.OpAcquire, Key: key, Owner: h.Owner, TTL: ttl}, l.Timeout) {
		if r.Status == redlock.Done {
			granted++
		}
	}
	h.Until = l.Clock.Now().Add(ttl)
	if granted <= l.Nodes.Len()/2 {
		l.Unlock(context.WithoutCancel(ctx), h)
		return Held{}, ErrTaken
	}
	return h, nil
}

// Unlock releases a lock.
func (l *Lock) Unlock(ctx context.Context, h Held) {
	for range l.Nodes.Broadcast(ctx, redlock.Request{Op: redlock.OpRelease, Key: h.Key, Owner: h.Owner}, l.Timeout) {
	}
}
