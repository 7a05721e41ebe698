package world

import (
	"bytes"
	"context"
	"errors"
	"net"
	"runtime/debug"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"driftlock/internal/testkit/machines"
	"driftlock/redlock"

	"github.com/redis/go-redis/v9"
)

// TestStuckSubscriptionNamesTheClock: a subscription is stopped while go-redis dials for it, and holds its mutex. The
// test is not parallel, because a watchdog sees the goroutines of all runs.
func TestStuckSubscriptionNamesTheClock(t *testing.T) {
	machines.Exclude(t)
	const advice = "redlock.WithClock(p.Clock())"
	dials, hasReported := make(chan struct{}, 1), make(chan struct{})
	dial := func(context.Context, string, string) (net.Conn, error) {
		if bytes.Contains(debug.Stack(), []byte("ReceiveTimeout")) {
			select {
			case dials <- struct{}{}:
			default:
			}
			<-hasReported
		}
		return nil, errors.New("the server is down")
	}

	var report error
	go func() {
		defer close(hasReported)
		d := watchdog{advice: func() string { return "" }}
		for end := time.Now().Add(5 * time.Minute); time.Now().Before(end); {
			report = d.watch(nil)
			if strings.Contains(report.Error(), advice) {
				return
			}
		}
	}()
	synctest.Test(t, func(*testing.T) {
		client := redis.NewClient(&redis.Options{Addr: "127.0.0.1:0", Dialer: dial})
		stop := redlock.RedisNode(client).(redlock.Listener).Listen("k", func() {})
		<-dials
		stop()
		<-hasReported
		client.Close()
		time.Sleep(time.Minute) // for the goroutines of go-redis
	})
	if !strings.Contains(report.Error(), advice) {
		t.Errorf("the report does not name %s: %v", advice, report)
	}
}
