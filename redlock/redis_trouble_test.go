package redlock_test

import (
	"context"
	"fmt"
	"net"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"driftlock/internal/testkit"
	"driftlock/redlock"

	"github.com/redis/go-redis/v9"
)

const (
	// troubleTimeout is so long that only a request on a bad connection reaches it, even on a busy machine.
	troubleTimeout = 5 * time.Second

	appWorkers = 4
)

// A sharedClient is one go-redis client for a lock and an application, whose network and server a test can spoil.
type sharedClient struct {
	app   *redis.Client
	t     *testing.T
	admin *redis.Client
	lock  *redlock.Lock

	dialDelay atomic.Int64 // a time.Duration
	epoch     atomic.Int64 // each connection remembers that of its last request
	dropsIdle atomic.Bool  // connections that were not used in this epoch carry nothing any more
	isBlocked bool         // the application's workers can do nothing else
}

// TestConnectionTrouble: the connections in use stay healthy, and no further one works. No call may notice.
func TestConnectionTrouble(t *testing.T) {
	testkit.Thorough(t)
	t.Parallel()
	for name, row := range map[string]struct {
		client    func(*testing.T, *redis.Options)
		hadBurst  bool // otherwise the lock has sent only single requests
		sideLanes redlock.Option
		before    func(*sharedClient) // before the lock is held
		begin     func(*sharedClient)
	}{
		"dials hang":                        {begin: func(c *sharedClient) { c.dialDelay.Store(int64(longTTL)) }},
		"dials are slow":                    {begin: func(c *sharedClient) { c.dialDelay.Store(int64(troubleTimeout + time.Second)) }},
		"idle connections dropped":          {hadBurst: true, begin: func(c *sharedClient) { c.dropsIdle.Store(true) }},
		"maxclients":                        {begin: func(c *sharedClient) { c.configure("config", "set", "maxclients", 1) }},
		"rotated password":                  {begin: func(c *sharedClient) { c.configure("acl", "setuser", "app", "resetpass", ">new") }},
		"capped pool":                       {client: capPool},
		"capped pool, side lanes":           {client: capPool, sideLanes: redlock.WithSideLanes()},
		"one capped pool, side lanes":       {client: oneCappedPool, sideLanes: redlock.WithSideLanes()},
		"idle connections closed, one pool": {client: onePool, before: (*sharedClient).idleOut},
		"blocking commands fill the pool":   {begin: (*sharedClient).fillPool},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newSharedClient(t, row.client, row.sideLanes)
			if row.hadBurst {
				c.burst()
			}
			c.useNeededConnections()
			if row.before != nil {
				row.before(c)
			}
			wantError(t, redlock.Do(t.Context(), c.lock, "leader", longTTL, func(_ context.Context, token redlock.Token) error {
				if row.begin != nil {
					row.begin(c)
				}
				c.burst()
				awaitRenewal(t, token)
				return nil
			}))
		})
	}
}

func capPool(_ *testing.T, o *redis.Options) { o.MaxActiveConns = appWorkers + 1 }

func onePool(_ *testing.T, o *redis.Options) { o.PipelinePoolSize = -1 }

func oneCappedPool(t *testing.T, o *redis.Options) {
	onePool(t, o)
	capPool(t, o)
}

// idleOut closes every connection, as the server's timeout does between two calls of a rarely used lock. The application
// fills its pool again, and from then on dials hang.
func (c *sharedClient) idleOut() {
	c.configure("client", "kill", "user", "app")
	eventually(c.t, "the pool has dropped them", func() bool { return c.app.Ping(c.t.Context()).Err() == nil })
	for range appWorkers + 1 {
		conn := c.app.Conn()
		defer conn.Close()
		wantError(c.t, conn.Ping(c.t.Context()).Err())
	}
	c.dialDelay.Store(int64(longTTL))
}

// fillPool occupies each connection of the application's pool with a BLPOP, until the test ends.
func (c *sharedClient) fillPool() {
	size := c.app.Options().PoolSize
	for range size {
		go c.app.BLPop(c.t.Context(), 0, "jobs")
	}
	eventually(c.t, "the pool is full", func() bool {
		return strings.Contains(c.admin.Info(c.t.Context(), "clients").Val(), fmt.Sprintf("blocked_clients:%d\r", size))
	})
	c.isBlocked = true
}

func newSharedClient(t *testing.T, configure func(*testing.T, *redis.Options), option redlock.Option) *sharedClient {
	addr := startServers(t, 1)[0].Addr
	c := &sharedClient{t: t, admin: newClient(t, addr)}
	c.configure("acl", "setuser", "app", "on", ">old", "~*", "&*", "+@all")
	c.app = newClient(t, addr, func(o *redis.Options) {
		o.Username, o.Password, o.Dialer = "app", "old", c.dial
		o.PoolSize = 20 // the default depends on the machine
		if configure != nil {
			configure(t, o)
		}
	})
	noFailure := observer(func(e redlock.Event) {
		if e.Kind == redlock.NodeFailed && t.Context().Err() == nil { // a retry would hide it
			t.Error(e.Err)
		}
	})
	c.lock = redlock.NewLock(c.app, option,
		redlock.WithNodeTimeout(troubleTimeout), redlock.WithRenewInterval(20*ms), redlock.WithObserver(noFailure))
	t.Cleanup(func() { c.lock.Close() })
	return c
}

func (c *sharedClient) configure(command ...any) {
	wantError(c.t, c.admin.Do(c.t.Context(), command...).Err())
}

// useNeededConnections begins an epoch, and uses a connection for each worker of the application, and one for the lock.
func (c *sharedClient) useNeededConnections() {
	c.epoch.Add(1)
	for range appWorkers {
		conn := c.app.Conn()
		defer conn.Close()
		wantError(c.t, conn.Ping(c.t.Context()).Err())
	}
	wantError(c.t, lockOnce(c.t.Context(), c.lock, "single"))
}

// burst runs the application's workers beside callers of the lock, some of which wait for each other.
func (c *sharedClient) burst() {
	ctx, cancel := context.WithTimeout(c.t.Context(), longTTL/2)
	defer cancel()
	var all sync.WaitGroup
	repeat := func(times int, call func() error) {
		all.Go(func() {
			for i := 0; i < times && !c.t.Failed(); i++ {
				wantError(c.t, call())
			}
		})
	}
	for i := 0; i < appWorkers && !c.isBlocked; i++ {
		repeat(40, func() error { return c.app.Incr(ctx, "orders").Err() })
	}
	for i := range 8 {
		repeat(8, func() error { return lockOnce(ctx, c.lock, fmt.Sprint("k", i)) })
		repeat(2, func() error { return redlock.Do(ctx, c.lock, fmt.Sprint("contended", i%4), longTTL, noWork) })
		time.Sleep(ms) // callers that are in step share each batch
	}
	all.Wait()
}

func (c *sharedClient) dial(_ context.Context, network, addr string) (net.Conn, error) {
	select {
	case <-time.After(time.Duration(c.dialDelay.Load())):
	case <-c.t.Context().Done():
		return nil, &net.OpError{Op: "dial", Err: os.ErrDeadlineExceeded}
	}
	conn, err := net.Dial(network, addr)
	if err != nil {
		return nil, err
	}
	return &forgettableConn{Conn: conn, client: c, epoch: c.epoch.Load()}, nil
}

// A forgettableConn leads to a server that is 5 ms away, through a firewall that may forget it.
type forgettableConn struct {
	net.Conn
	client *sharedClient
	epoch  int64
}

func (c *forgettableConn) Write(p []byte) (int, error) {
	now := c.client.epoch.Load()
	if c.client.dropsIdle.Load() && c.epoch < now {
		return len(p), nil
	}
	c.epoch = now
	time.Sleep(5 * ms)
	return c.Conn.Write(p)
}

func awaitRenewal(t *testing.T, token redlock.Token) {
	t.Helper()
	deadline := token.ValidUntil()
	eventually(t, "the held lock is renewed", func() bool { return token.ValidUntil().After(deadline) })
}

// TestErrorSaysThatThereWasNoConnection: it must not say so of a request that was written.
func TestErrorSaysThatThereWasNoConnection(t *testing.T) {
	t.Parallel()
	pause := func(c *sharedClient, what string) { c.configure("client", "pause", longTTL.Milliseconds(), what) }
	for name, row := range map[string]struct {
		begin       func(*sharedClient)
		readTimeout time.Duration
		nodeTimeout time.Duration
		want        bool
	}{
		"the dial hangs":          {func(c *sharedClient) { c.dialDelay.Store(int64(longTTL)) }, longTTL, 200 * ms, true},
		"the handshake times out": {func(c *sharedClient) { pause(c, "all") }, 50 * ms, troubleTimeout, true},
		"the reply is late":       {func(c *sharedClient) { c.useNeededConnections(); pause(c, "write") }, longTTL, 500 * ms, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newSharedClient(t, func(_ *testing.T, o *redis.Options) {
				o.ReadTimeout, o.MaxRetries, o.DB = row.readTimeout, -1, 1 // SELECT waits in a pause
			}, nil)
			row.begin(c)
			l := redlock.NewLock(c.app, redlock.WithNodeTimeout(row.nodeTimeout))
			defer l.Close()
			_, err := l.TryAcquire(t.Context(), "k", longTTL)
			wantError(t, err, redlock.ErrNoQuorum, redlock.ErrNoAnswer)
			if strings.Contains(fmt.Sprint(err), "still waiting for a connection") != row.want {
				t.Error(err)
			}
		})
	}
}

// TestSendThatNeverReturns: go-redis can hang in a handoff. The lock's only lane must go on without that send.
func TestSendThatNeverReturns(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	var hangsNext atomic.Bool
	client := newClient(t, startServers(t, 1)[0].Addr)
	client.AddHook(pipelineHook(func(_ []redis.Cmder, send func() error) error {
		if hangsNext.Swap(false) {
			<-t.Context().Done()
		}
		return send()
	}))
	l := redlock.NewLock(client, redlock.WithRenewInterval(20*ms), redlock.WithOutageBudget(longTTL))
	defer l.Close()
	wantError(t, redlock.Do(t.Context(), l, "k", longTTL, func(_ context.Context, token redlock.Token) error {
		hangsNext.Store(true)
		eventually(t, "a renewal hangs", func() bool { return !hangsNext.Load() })
		awaitRenewal(t, token)
		return nil
	}))
}
