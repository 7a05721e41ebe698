package redlock

import (
	"context"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"
)

// TestProbeEndsWithClose: the bubble also fails if a goroutine outlives the lock and its client.
func TestProbeEndsWithClose(t *testing.T) {
	t.Run("in its handshake", func(t *testing.T) { closeDuringProbe(t, &frozenServer{}) })
	t.Run("in its dial, before it tries the pool", func(t *testing.T) { closeDuringProbe(t, &frozenServer{backlog: 1}) })
}

func closeDuringProbe(t *testing.T, s *frozenServer) {
	synctest.Test(t, func(t *testing.T) {
		c := s.client()
		defer c.Close()
		l := NewLock(c, WithNodeTimeout(5*time.Second))
		go l.TryAcquire(t.Context(), "k", time.Minute)
		time.Sleep(6 * time.Second)
		l.Close()
		before := s.dials.Load()
		time.Sleep(time.Minute)
		if after := s.dials.Load() - before; before < 2 || after > 0 {
			t.Errorf("%d dials before Close, want the request's and the probe's; %d after it", before, after)
		}
	})
}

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
