package redlock_test

import (
	"bytes"
	"context"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"driftlock/internal/goredis"
	"driftlock/internal/testkit/testservers"
	"driftlock/redlock"
	"driftlock/redlock/locktest"

	"github.com/redis/go-redis/v9"
)

func TestNodeWithNonces(t *testing.T) {
	t.Parallel()
	for _, kind := range []testservers.Kind{testservers.Redis, testservers.OlderRedis, testservers.NewerRedis} {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			client := newClient(t, testservers.New(t, kind).Addr)
			locktest.Node(t, func(testing.TB) redlock.Node { return redlock.RedisNodeWithNonces(client) })
		})
	}
}

// An editedConn lets a test replace the server's reply to a request.
type editedConn struct {
	net.Conn
	edit    func(request, reply []byte) ([]byte, error)
	request []byte
	unread  bytes.Buffer
}

func editReplies(edit func(request, reply []byte) ([]byte, error)) func(*redis.Options) {
	return func(o *redis.Options) {
		o.Dialer = func(_ context.Context, network, addr string) (net.Conn, error) {
			conn, err := net.Dial(network, addr)
			return &editedConn{Conn: conn, edit: edit}, err
		}
	}
}

func (c *editedConn) Write(p []byte) (int, error) {
	c.request = bytes.Clone(p)
	return c.Conn.Write(p)
}

func (c *editedConn) Read(p []byte) (int, error) {
	if c.unread.Len() == 0 {
		n, err := c.Conn.Read(p)
		if err != nil {
			return 0, err
		}
		reply, err := c.edit(c.request, p[:n])
		c.unread.Write(reply)
		if err != nil {
			return 0, err
		}
	}
	return c.unread.Read(p)
}

// TestLateHandshakeGivesNoSecondHolder tells most with go-redis 9.7.0, which keeps the connection.
func TestLateHandshakeGivesNoSecondHolder(t *testing.T) {
	t.Parallel()
	addr := startServers(t, 1)[0].Addr
	_, err := newRedisLock(t, []string{addr}, patient).TryAcquire(t.Context(), "k", longTTL)
	wantError(t, err)
	var wasLate atomic.Bool
	l := redlock.NewLock(newClient(t, addr, editReplies(func(request, reply []byte) ([]byte, error) {
		if bytes.Contains(request, []byte("setinfo")) && !wasLate.Swap(true) {
			return []byte("+OK\r\n+OK\r\n"), os.ErrDeadlineExceeded // as Redis 7.2 answers, but after the timeout
		}
		return reply, nil
	})), patient)
	defer l.Close()
	if _, err := l.TryAcquire(t.Context(), "k", longTTL); err == nil {
		t.Fatalf("two holders with go-redis %s", redis.Version())
	}
	eventually(t, "the lock works again", func() bool { return lockOnce(t.Context(), l, "other") == nil })
}

// TestStrayReplyIsNoYes: not even a yes to an earlier request of the same owner.
func TestStrayReplyIsNoYes(t *testing.T) {
	t.Parallel()
	var last, stray atomic.Pointer[[]byte]
	node := redlock.RedisNodeWithNonces(newClient(t, startServers(t, 1)[0].Addr, editReplies(func(request, reply []byte) ([]byte, error) {
		if s := stray.Load(); s != nil && bytes.Contains(request, []byte("eval")) {
			return *s, nil
		}
		last.Store(new(bytes.Clone(reply)))
		return reply, nil
	})))
	ask(node, redlock.OpAcquire, 0)
	if r := ask(node, redlock.OpExtend, 0); r.Status != redlock.Done {
		t.Fatalf("%+v", r)
	}
	for _, yes := range []string{string(*last.Load()), "+OK\r\n", ":1\r\n", "*2\r\n:1\r\n$1\r\n7\r\n"} {
		stray.Store(new([]byte(yes)))
		for _, r := range []redlock.Reply{
			ask(node, redlock.OpExtend, 0), ask(node, redlock.OpAcquire, 0), ask(node, redlock.OpAcquire, 7), ask(node, redlock.OpRelease, 0),
		} {
			if wantError(t, r.Err, redlock.ErrNoAnswer); r.Status != redlock.Failed {
				t.Errorf("%q counts as %v", yes, r.Status)
			}
		}
	}
}

func TestOnlyAffectedVersionsSendNonces(t *testing.T) {
	t.Parallel()
	admin := newClient(t, startServers(t, 1)[0].Addr)
	ask(redlock.RedisNode(admin), redlock.OpAcquire, 0)
	usesScript := strings.Contains(admin.Info(t.Context(), "commandstats").Val(), "cmdstat_eval")
	if usesScript != goredis.MixesUpReplies(redis.Version()) {
		t.Errorf("go-redis %s acquires with a script: %v", redis.Version(), usesScript)
	}
}

func TestStrayReplyIsNoYesWithoutScripts(t *testing.T) {
	t.Parallel()
	addr := startServers(t, 1, strings.Fields("--user default on nopass ~* +@all -@scripting")...)[0].Addr
	var isStray atomic.Bool
	node := redlock.RedisNodeWithNonces(newClient(t, addr, editReplies(func(request, reply []byte) ([]byte, error) {
		if isStray.Load() && bytes.Contains(request, []byte("\r\nset\r\n")) {
			return []byte("+OK\r\n+OK\r\n"), nil
		}
		return reply, nil
	})))
	for _, want := range []redlock.Status{redlock.Done, redlock.Others, redlock.Failed} {
		isStray.Store(want == redlock.Failed)
		if r := ask(node, redlock.OpAcquire, 0); r.Status != want {
			t.Errorf("%+v, want %v", r, want)
		}
	}
}

// skipWithNonces skips a test whose mock of a server returns no nonces.
func skipWithNonces(t *testing.T) {
	if goredis.MixesUpReplies(redis.Version()) {
		t.Skipf("with go-redis %s, the lock does not believe this test's mock", redis.Version())
	}
}
