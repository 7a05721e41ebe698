package locktest

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"driftlock/redlock"
)

// Lock tests that several clients can lock over the nodes at the same time. Open returns n
// independent, empty nodes. It is called for each part of the test, with n = 3 or 1.
func Lock(t *testing.T, open func(t testing.TB, n int) []redlock.Node) {
	t.Helper()
	for _, part := range []struct {
		name  string
		nodes int
		test  func(c *cluster)
	}{
		{"exclusion", 3, exclusion},
		{"one node", 1, exclusion},
		{"contention", 3, contention},
		{"many keys", 3, manyKeys},
		{"cancelled", 3, cancelled},
	} {
		t.Run(part.name, func(t *testing.T) {
			t.Parallel()
			c := &cluster{T: t, nodes: open(t, part.nodes)}
			if len(c.nodes) != part.nodes {
				t.Fatalf("open returned %d nodes, want %d", len(c.nodes), part.nodes)
			}
			part.test(c)
		})
	}
}

// A cluster is the nodes of one part of the test.
type cluster struct {
	*testing.T
	nodes []redlock.Node
}

// client returns a new lock over the nodes. It waits for them longer than usual, because the
// machine may be busy.
func (c *cluster) client(opts ...redlock.Option) *redlock.DistributedLock {
	c.Helper()
	opts = append([]redlock.Option{redlock.WithNodeTimeout(5 * time.Second), redlock.WithRetry(redlock.Backoff(time.Millisecond, 20*time.Millisecond))}, opts...)
	l, err := redlock.New(c.nodes, opts...)
	if err != nil {
		c.Fatal(err)
	}
	c.Cleanup(func() { l.Close() })
	return l
}

func (c *cluster) acquire(l redlock.Locker, key string) redlock.Token {
	c.Helper()
	token, err := l.Acquire(c.Context(), key, long)
	wantError(c, "acquire", err, nil)
	return token
}

func (c *cluster) release(l redlock.Locker, key string, token redlock.Token) {
	c.Helper()
	wantError(c, "release", l.Release(c.Context(), key, token), nil)
}

func exclusion(c *cluster) {
	a, b := c.client(), c.client()
	token := c.acquire(a, "k")
	wantHeld := func() {
		c.Helper()
		_, err := b.TryAcquire(c.Context(), "k", long)
		wantError(c, "acquire of a held key", err, redlock.ErrLockAlreadyHeld)
	}
	parse := func(text string) redlock.Token {
		c.Helper()
		token, err := redlock.ParseToken(text)
		wantError(c, "parse", err, nil)
		return token
	}
	wantHeld()
	wrong := parse(owner("abc"))
	wantError(c, "release with a wrong token", b.Release(c.Context(), "k", wrong), redlock.ErrLockNotHeld)
	wantError(c, "extend with a wrong token", b.Extend(c.Context(), "k", wrong, long), redlock.ErrLockNotHeld)
	wantHeld()
	c.release(a, "k", token)

	token = c.acquire(b, "k")
	same := parse(token.String()) // as another process gets it
	wantError(c, "extend by another client", a.Extend(c.Context(), "k", same, long), nil)
	c.release(a, "k", same)
	c.release(b, "k", c.acquire(b, "k"))
}

// contention has two clients with two goroutines each, which count in a variable that only the
// lock protects.
func contention(c *cluster) {
	const clients, goroutines, times = 2, 2, 5
	var all sync.WaitGroup
	var holders atomic.Int32
	count, last := 0, uint64(0)
	for range clients {
		l := c.client(redlock.WithFencing())
		for range goroutines {
			all.Go(func() {
				for range times {
					token, err := l.Acquire(c.Context(), "k", long)
					if err != nil {
						c.Errorf("acquire: %v", err)
						return
					}
					if holders.Add(1) != 1 {
						c.Error("two have the lock")
					}
					fence, _ := token.Fence()
					if fence <= last {
						c.Errorf("fencing token %d after %d", fence, last)
					}
					count, last = count+1, fence
					holders.Add(-1)
					if err := l.Release(c.Context(), "k", token); err != nil {
						c.Errorf("release: %v", err)
					}
				}
			})
		}
	}
	all.Wait()
	if want := clients * goroutines * times; count != want {
		c.Errorf("counted to %d, want %d", count, want)
	}
}

// manyKeys has 32 goroutines of one client, each with a key of its own. So requests share batches.
func manyKeys(c *cluster) {
	l := c.client()
	var all sync.WaitGroup
	for g := range 32 {
		all.Go(func() {
			key := fmt.Sprint("k", g)
			for range 2 {
				token, err := l.Acquire(c.Context(), key, long)
				if err == nil {
					err = l.Release(c.Context(), key, token)
				}
				if err != nil {
					c.Error(err)
				}
			}
		})
	}
	all.Wait()
}

// cancelled checks that calls whose context ends leave no key behind.
func cancelled(c *cluster) {
	l := c.client()
	for i := range 20 {
		ctx, cancel := context.WithTimeout(c.Context(), time.Duration(i)*200*time.Microsecond)
		if token, err := l.Acquire(ctx, "k", long); err == nil {
			c.release(l, "k", token)
		}
		cancel()
	}
	holder := c.client()
	token := c.acquire(holder, "k")
	ctx, cancel := context.WithTimeout(c.Context(), 100*time.Millisecond)
	defer cancel()
	_, err := l.Acquire(ctx, "k", long)
	wantError(c, "a cancelled wait", err, context.DeadlineExceeded)
	c.release(holder, "k", token)
	for i, n := range c.nodes {
		for end := time.Now().Add(long / 2); do(n, request("k", "+x", long, 0))[0].Status != redlock.Done; time.Sleep(5 * time.Millisecond) {
			if time.Now().After(end) {
				c.Fatalf("node %d still has a key", i)
			}
		}
		do(n, request("k", "-x", long, 0))
	}
}
