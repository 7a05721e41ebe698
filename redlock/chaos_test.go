package redlock_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"driftlock/internal/testkit"
	"driftlock/internal/testkit/testservers"
	"driftlock/redlock"
)

var chaosFor = flag.Duration("chaos", 2*time.Second, "how long TestChaos runs")

// TestChaos locks over real servers while they are paused, killed and restarted, delayed and cut off. Nobody may get a
// lock that somebody else still trusts. When all is quiet again, no key may be left.
//
//	DRIFTLOCK_THOROUGH=1 go test ./redlock -run Chaos -chaos 10m -timeout 15m -v
func TestChaos(t *testing.T) {
	testkit.Thorough(t)
	t.Parallel()
	t.Run("durable", func(t *testing.T) {
		t.Parallel()
		chaos{servers: startServers(t, 5, "--appendonly", "yes", "--appendfsync", "always"), longestHold: 20 * ms}.run(t)
	})
	t.Run("stock", func(t *testing.T) {
		t.Parallel()
		chaos{servers: startServers(t, 3), forgets: true, longestHold: 800 * ms}.run(t)
	})
}

// A chaos is one part of TestChaos.
type chaos struct {
	servers     []*testservers.Server
	forgets     bool // a server that is killed is back at once, without its keys
	longestHold time.Duration
}

func (c chaos) run(t *testing.T) {
	var proxies []*proxy
	var addrs []string
	for _, s := range c.servers {
		p := startProxy(t, s.Addr)
		proxies, addrs = append(proxies, p), append(addrs, p.Addr().String())
	}
	timeout := redlock.WithNodeTimeout(time.Second)
	locks := []*redlock.DistributedLock{newRedisLock(t, addrs, timeout), newRedisLock(t, addrs, timeout, redlock.WithSideLanes())}
	for _, l := range locks {
		useOnce(t, l, "earlier") // a lock waits out the restarts of servers that it has used
	}

	var all sync.WaitGroup
	ctx, cancel := context.WithCancel(t.Context())
	defer all.Wait()
	defer cancel()
	var faults [4]atomic.Int32
	for i, s := range c.servers {
		all.Go(func() {
			for ctx.Err() == nil {
				time.Sleep(rand.N(time.Second))
				fault := rand.N(len(faults))
				faults[fault].Add(1)
				c.strike(t, fault, s, proxies[i])
			}
		})
	}
	holders, held := [4]atomic.Pointer[redlock.Token]{}, atomic.Int32{}
	for caller := range 8 {
		all.Go(func() {
			for ctx.Err() == nil {
				key := rand.N(len(holders))
				if c.hold(ctx, t, locks[caller%len(locks)], key, &holders[key]) {
					held.Add(1)
				}
			}
		})
	}
	time.Sleep(*chaosFor)
	eventually(t, "somebody has had the lock", func() bool { return held.Load() > 0 })
	cancel()
	all.Wait()
	t.Logf("servers were paused %d times, killed %d times, delayed %d times and cut off %d times; the lock was held %d times",
		faults[0].Load(), faults[1].Load(), faults[2].Load(), faults[3].Load(), held.Load())
	wantNoKeys(t, newClients(t, addresses(c.servers)))
}

// strike pauses, kills, delays or cuts off a server, and returns when that is over.
func (c chaos) strike(t *testing.T, fault int, s *testservers.Server, p *proxy) {
	lasts := rand.N(500 * ms)
	switch fault {
	case 0:
		p.delay.Store(int64(lasts))
	case 1:
		s.Kill()
		if c.forgets {
			lasts = 0
		}
	case 2:
		p.delay.Store(int64(rand.N(60 * ms)))
	case 3:
		p.cut()
	}
	time.Sleep(lasts)
	p.delay.Store(0)
	if !s.Running() {
		if err := s.Run(); err != nil {
			t.Error(err)
		}
	}
}

// hold takes the i-th key for a moment, and reports whether it got it. Latest has the token of its latest holder.
func (c chaos) hold(ctx context.Context, t *testing.T, l redlock.Locker, i int, latest *atomic.Pointer[redlock.Token]) bool {
	key, ttl := fmt.Sprint("k", i), *chaosFor+10*time.Minute
	expires := i == 0 || c.forgets
	if expires {
		ttl = time.Second
	}
	token, err := l.Acquire(ctx, key, ttl)
	if err != nil {
		if !errors.Is(err, redlock.ErrNoQuorum) && !errors.Is(err, redlock.ErrValidityExpired) && ctx.Err() == nil {
			t.Errorf("acquire: %v", err)
		}
		return false
	}
	if before := latest.Swap(&token); before != nil && before.Valid() && token.Valid() {
		t.Errorf("two have the lock on %s", key)
	}
	time.Sleep(rand.N(c.longestHold))
	if expires {
		l.TryExtend(ctx, key, token, ttl)
		time.Sleep(rand.N(c.longestHold))
	}
	switch err := l.Release(t.Context(), key, token); {
	case err == nil, errors.Is(err, redlock.ErrReleaseUnknown):
	case expires && errors.Is(err, redlock.ErrLockExpired):
	case c.forgets && errors.Is(err, redlock.ErrLockNotHeld):
	default:
		t.Errorf("release of %s: %v", key, err)
	}
	return true
}

// A proxy forwards connections to a server, and can delay or cut them.
type proxy struct {
	net.Listener
	server string
	delay  atomic.Int64 // of everything, in both directions

	mu    sync.Mutex
	conns []net.Conn
}

func startProxy(t testing.TB, server string) *proxy {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	p := &proxy{Listener: l, server: server}
	go p.serve()
	t.Cleanup(func() {
		l.Close()
		p.cut()
	})
	return p
}

func (p *proxy) serve() {
	for {
		client, err := p.Accept()
		if err != nil {
			return
		}
		server, err := net.Dial("tcp", p.server)
		if err != nil {
			client.Close()
			continue
		}
		p.mu.Lock()
		p.conns = append(p.conns, client, server)
		p.mu.Unlock()
		go p.forward(client, server)
		go p.forward(server, client)
	}
}

func (p *proxy) forward(from, to net.Conn) {
	defer from.Close()
	defer to.Close()
	data := make([]byte, 64<<10)
	for {
		n, err := from.Read(data)
		if err != nil {
			return
		}
		time.Sleep(time.Duration(p.delay.Load()))
		if _, err := to.Write(data[:n]); err != nil {
			return
		}
	}
}

// cut closes all connections.
func (p *proxy) cut() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, c := range p.conns {
		c.Close()
	}
	p.conns = nil
}
