package redlock_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"driftlock/internal/testkit/testservers"
	"driftlock/redlock"

	"github.com/redis/go-redis/v9"
)

// A spoiledConn gives the requests of spoiledOwner another answer than the server's, and counts them.
type spoiledConn struct {
	net.Conn
	sent    *atomic.Int32
	first   string // the answer to the first request of a batch; the others succeed
	err     error  // or else, the error of the read
	answers io.Reader
}

const spoiledOwner = "spoiled-owner"

func (c *spoiledConn) Write(p []byte) (int, error) {
	if n := bytes.Count(p, []byte(spoiledOwner)); n > 0 {
		c.sent.Add(int32(n))
		c.answers = strings.NewReader(c.first + strings.Repeat(":1\r\n", n-1))
	}
	return c.Conn.Write(p)
}

func (c *spoiledConn) Read(p []byte) (int, error) {
	switch {
	case c.answers == nil:
		return c.Conn.Read(p)
	case c.err != nil:
		return 0, c.err
	}
	return c.answers.Read(p)
}

// TestSentOnce: after each of these failures go-redis would send a command again. A second release would find no key,
// and report a loss. (Rule 6)
func TestSentOnce(t *testing.T) {
	t.Parallel()
	type dialer = func(ctx context.Context, network, addr string) (net.Conn, error)
	addr := testservers.New(t, testservers.Redis).Addr
	clients := map[string]func(dialer) redis.UniversalClient{
		"client": func(d dialer) redis.UniversalClient { return redis.NewClient(&redis.Options{Addr: addr, Dialer: d}) },
		"no backoff": func(d dialer) redis.UniversalClient {
			return redis.NewClient(&redis.Options{Addr: addr, Dialer: d, MaxRetries: 20, MinRetryBackoff: -1, MaxRetryBackoff: -1})
		},
		"cluster": func(d dialer) redis.UniversalClient {
			return redis.NewClusterClient(&redis.ClusterOptions{Dialer: d, ClusterSlots: func(context.Context) ([]redis.ClusterSlot, error) {
				return []redis.ClusterSlot{{End: 16383, Nodes: []redis.ClusterNode{{Addr: addr}}}}, nil
			}})
		},
	}
	for kind, open := range clients {
		for want, fault := range map[string]spoiledConn{
			"closed the connection": {err: io.EOF},
			"i/o timeout":           {err: os.ErrDeadlineExceeded},
			"LOADING":               {first: "-LOADING the dataset\r\n"},
		} {
			for _, size := range []int{1, 3} {
				t.Run(fmt.Sprint(kind, "/", want, "/", size), func(t *testing.T) {
					var sent atomic.Int32
					client := open(func(ctx context.Context, network, addr string) (net.Conn, error) {
						conn, err := new(net.Dialer).DialContext(ctx, network, addr)
						if err != nil {
							return nil, err
						}
						return &spoiledConn{Conn: conn, sent: &sent, first: fault.first, err: fault.err}, nil
					})
					defer client.Close()
					reqs, replies := make([]*redlock.Request, size), make([]redlock.Reply, size)
					for i := range reqs {
						reqs[i] = &redlock.Request{Op: redlock.OpRelease, Key: fmt.Sprint("k", i), Owner: spoiledOwner}
					}
					redlock.RedisNode(client).Do(reqs, replies)
					if got := int(sent.Load()); got != size {
						t.Errorf("%d requests were sent %d times in all", size, got)
					}
					for i, r := range replies {
						if i > 0 && fault.err == nil {
							if r.Status != redlock.Done {
								t.Errorf("request %d has lost its answer: %+v", i, r)
							}
						} else if r.Err == nil || !strings.Contains(r.Err.Error(), want) || errors.Is(r.Err, redlock.ErrNoAnswer) != (fault.err != nil) {
							t.Errorf("request %d: got %v, want an error with %q", i, r.Err, want)
						}
					}
				})
			}
		}
	}
}
