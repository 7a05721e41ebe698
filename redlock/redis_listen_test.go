package redlock_test

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"driftlock/redlock"

	"github.com/jonboulle/clockwork"
	"github.com/redis/go-redis/v9"
)

// A watchedConn calls closing before it closes.
type watchedConn struct {
	net.Conn
	closing func()
}

func (c watchedConn) Close() error {
	c.closing()
	return c.Conn.Close()
}

// subscribedLock returns a lock that has waited for a key, and is still subscribed to it. Closing is called before a
// connection of its client closes.
func subscribedLock(t *testing.T, closing func(), opts ...redlock.Option) *redlock.Lock {
	addr := startServers(t, 1)[0].Addr
	rival := newClient(t, addr)
	wantError(t, rival.Set(t.Context(), "orders", "another process", longTTL).Err())
	lock := redlock.NewLock(newClient(t, addr, func(o *redis.Options) {
		o.Dialer = func(_ context.Context, network, addr string) (net.Conn, error) {
			conn, err := net.Dial(network, addr)
			return watchedConn{conn, closing}, err
		}
	}), append(opts, redlock.WithOutageBudget(longTTL))...)
	go lock.Acquire(t.Context(), "orders", longTTL)
	eventually(t, "the lock listens", func() bool {
		return rival.PubSubShardNumSub(t.Context(), "orders").Val()["orders"] == 1
	})
	return lock
}

// TestCloseEndsSubscriptions: go-redis logs an error if a client is closed while one of its subscriptions is open. The
// only connection that closes here is the subscription's. Close may return before that only at its time limit.
func TestCloseEndsSubscriptions(t *testing.T) {
	t.Parallel()
	var isClosed atomic.Bool
	lock := subscribedLock(t, func() {
		time.Sleep(50 * ms)
		isClosed.Store(true)
	})
	began := time.Now()
	lock.Close()
	if !isClosed.Load() && time.Since(began) < time.Second {
		t.Error("Close has returned, and its subscription still has a connection")
	}
}

// TestCloseGivesUpOnASubscription: its connection does not close until Close has returned.
func TestCloseGivesUpOnASubscription(t *testing.T) {
	t.Parallel()
	for name, k := range map[string]clockwork.Clock{"real": clockwork.NewRealClock(), "fake": clockwork.NewFakeClock()} {
		returned := make(chan struct{})
		lock := subscribedLock(t, func() {
			select {
			case <-returned:
			case <-time.After(longTTL / 2):
				t.Errorf("with a %s clock, Close still waits for the subscription", name)
			}
		}, redlock.WithClock(k))
		lock.Close()
		close(returned)
	}
}
