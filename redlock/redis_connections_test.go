package redlock

import (
	"context"
	"errors"
	"net"
	"os"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"
)

// TestListenBacksOff: a proxy closes every connection that subscribes.
func TestListenBacksOff(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var dials atomic.Int32
		client := redis.NewClient(&redis.Options{Addr: "127.0.0.1:1", Dialer: func(context.Context, string, string) (net.Conn, error) {
			dials.Add(1)
			ours, theirs := net.Pipe()
			return ours, theirs.Close()
		}})
		defer client.Close()
		stop := RedisNode(client).(Listener).Listen("k", func() {})
		time.Sleep(time.Minute)
		stop()
		if n := dials.Load(); n < 10 || n > 40 {
			t.Errorf("%d connections in a minute", n)
		}
	})
}

// TestTimeoutIsNoFailedDial: the connections of a user's Dialer need not wrap their errors as TCP does.
func TestTimeoutIsNoFailedDial(t *testing.T) {
	for err, want := range map[error]bool{
		os.ErrDeadlineExceeded: false, context.DeadlineExceeded: false, errors.New("the tunnel is closed"): true,
	} {
		if failedToDial(err) != want {
			t.Errorf("%v: want %v", err, want)
		}
	}
}
