package redlock

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"
)

// While a frozen server leaves the handshake of one probe unanswered, later probes open no further connection.
func TestProbesShareADial(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var dials atomic.Int32
		frozen, kill := context.WithCancel(t.Context())
		defer kill()
		c := redis.NewClient(&redis.Options{
			Addr: "127.0.0.1:1", ReadTimeout: -1, WriteTimeout: -1,
			Dialer: func(context.Context, string, string) (net.Conn, error) {
				dials.Add(1)
				conn, server := net.Pipe()
				context.AfterFunc(frozen, func() { server.Close() })
				return conn, nil
			},
		})
		defer c.Close()
		for range 3 {
			dial(c, time.Second)
		}
		if n := dials.Load(); n != 1 {
			t.Errorf("three probes made %d dials, want 1", n)
		}
		kill()
		synctest.Wait()
		if dial(c, time.Second); dials.Load() == 1 {
			t.Error("no probe dials after the handshake has ended")
		}
	})
}
