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

// A frozen server leaves the handshake of each probe unanswered, and the client has no timeouts.
func TestProbesDoNotPileUpConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var open, dials atomic.Int32
		frozen, kill := context.WithCancel(t.Context())
		defer kill()
		c := redis.NewClient(&redis.Options{
			Addr: "127.0.0.1:1", ReadTimeout: -1, WriteTimeout: -1,
			Dialer: func(context.Context, string, string) (net.Conn, error) {
				dials.Add(1)
				open.Add(1)
				conn, server := net.Pipe()
				context.AfterFunc(frozen, func() { server.Close() })
				go func() {
					io.Copy(io.Discard, server)
					open.Add(-1)
				}()
				return conn, nil
			},
		})
		defer c.Close()
		probe := func() {
			dial(c, c.WithTimeout(time.Second), time.Second)
			time.Sleep(time.Minute)
		}
		for range 3 {
			probe()
		}
		if n := open.Load(); n > 1 {
			t.Errorf("three probes have left %d connections open, want at most 1", n)
		}
		kill()
		synctest.Wait()
		dials.Store(0)
		if probe(); dials.Load() == 0 {
			t.Error("no probe dials after the handshake has ended")
		}
	})
}
