package redlock_test

import (
	"context"
	"fmt"
	"iter"
	"sync"
	"time"

	"driftlock/redlock"
	"driftlock/sim/node"

	"github.com/jonboulle/clockwork"
)

// A memoryTransport has its servers in memory. Each broadcast takes a fixed time on a fake clock.
type memoryTransport struct {
	clock   *clockwork.FakeClock
	latency time.Duration

	mu      sync.Mutex
	servers []*node.Store
}

func (t *memoryTransport) Len() int     { return len(t.servers) }
func (t *memoryTransport) Close() error { return nil }

// Broadcast never blocks, so it need not watch its context.
func (t *memoryTransport) Broadcast(
	_ context.Context, req redlock.Request, timeout time.Duration,
) iter.Seq[redlock.Reply] {
	return func(yield func(redlock.Reply) bool) {
		replies := t.execute(req) // on every server, even if the caller stops at a quorum
		t.clock.Advance(min(t.latency, timeout))
		if t.latency > timeout {
			redlock.Silence(t.Len(), 0, redlock.ErrNoAnswer, yield)
			return
		}
		for _, reply := range replies {
			if !yield(reply) {
				return
			}
		}
	}
}

func (t *memoryTransport) execute(req redlock.Request) []redlock.Reply {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := t.clock.Now().UnixNano()
	replies := make([]redlock.Reply, t.Len())
	for i, server := range t.servers {
		server.Do(now, now, &req, &replies[i])
		replies[i].Node = i
	}
	return replies
}

// A transport and a clock of your own run the lock without Redis, and without real time.
func ExampleTransport() {
	fake := clockwork.NewFakeClock()
	transport := &memoryTransport{clock: fake, latency: 20 * time.Millisecond}
	for range 3 {
		transport.servers = append(transport.servers, node.New(node.Config{}))
	}
	lock, err := redlock.Over(transport, redlock.WithClock(fake))
	if err != nil {
		panic(err)
	}
	defer lock.Close()

	token, err := lock.TryAcquire(context.Background(), "orders", 10*time.Second)
	fmt.Println(token.Remaining(), err) // 10 s − 20 ms to acquire − 100 ms for drift − 2 ms of buffer

	fake.Advance(10 * time.Second)
	fmt.Println(token.Valid())
	// Output:
	// 9.878s <nil>
	// false
}
