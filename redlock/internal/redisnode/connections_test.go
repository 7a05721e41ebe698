package redisnode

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

func TestListenBacksOff(t *testing.T) {
	t.Parallel()
	for name, dial := range map[string]func() (net.Conn, error){
		"a proxy closes every connection": func() (net.Conn, error) {
			ours, theirs := net.Pipe()
			return ours, theirs.Close()
		},
		"every dial times out": func() (net.Conn, error) {
			time.Sleep(20 * time.Millisecond)
			return nil, os.ErrDeadlineExceeded
		},
		"the server is frozen": func() (net.Conn, error) {
			ours, _ := net.Pipe()
			return ours, nil
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			var dials atomic.Int32
			end := time.Now().Add(time.Minute)
			client := redis.NewClient(&redis.Options{
				Addr: "127.0.0.1:1", ReadTimeout: 50 * time.Millisecond, MaxRetries: -1,
				// After that many failed dials, older versions of go-redis fail at once, and dial each second by themselves.
				PoolSize: 5000,
				Dialer: func(context.Context, string, string) (net.Conn, error) {
					if time.Now().After(end) { // go-redis dials under a mutex, and a bubble's time stands still while stop waits for it
						return nil, net.ErrClosed
					}
					dials.Add(1)
					return dial()
				},
			})
			defer client.Close()
			stop := New(client).Listen("k", func() {})
			time.Sleep(time.Until(end) + time.Second)
			stop()
			if n := dials.Load(); n < 10 || n > 40 {
				t.Errorf("%s: %d connections in a minute", name, n)
			}
		})
	}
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
