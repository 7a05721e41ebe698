package redisnode

import (
	"context"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"driftlock/internal/lock/transport"

	"github.com/redis/go-redis/v9"
)

// A frozenServer accepts connections and answers nothing.
type frozenServer struct {
	open, dials atomic.Int32
	backlog     int32 // after so many dials, further ones hang; 0: none does
}

// client returns one without timeouts.
func (s *frozenServer) client() *redis.Client {
	return redis.NewClient(&redis.Options{
		Addr: "127.0.0.1:1", ReadTimeout: -1, WriteTimeout: -1,
		Dialer: func(ctx context.Context, _, _ string) (net.Conn, error) {
			if s.dials.Add(1) > s.backlog && s.backlog > 0 {
				<-ctx.Done()
				return nil, &net.OpError{Op: "dial", Err: ctx.Err()}
			}
			s.open.Add(1)
			conn, server := net.Pipe()
			go func() {
				io.Copy(io.Discard, server)
				s.open.Add(-1)
			}()
			return conn, nil
		},
	})
}

func TestProbesLeaveNoConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s frozenServer
		c := s.client()
		defer c.Close()
		for range 3 {
			New(c).Probe(t.Context(), "k", time.Second)
			time.Sleep(time.Minute)
		}
		if s.open.Load() > 0 || s.dials.Load() < 3 {
			t.Errorf("three probes have opened %d connections, and left %d open", s.dials.Load(), s.open.Load())
		}
	})
}

// TestClientFromWithTimeout: the lock also works with such a copy of a client.
func TestClientFromWithTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s frozenServer
		c := s.client()
		n := New(c.WithTimeout(time.Second))
		stop := n.Listen("k", func() {})
		defer stop() // in a handshake the listener would wait for a mutex of go-redis, and time would stand still
		result, err := n.Probe(t.Context(), "k", time.Second)
		c.Close()
		time.Sleep(time.Minute)
		if result != transport.AnswersNowhere || err != nil || s.dials.Load() == 0 {
			t.Errorf("the probe returns %v and %v after %d dials, want silence", result, err, s.dials.Load())
		}
	})
}
