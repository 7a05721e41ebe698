package bubble_test

import (
	"bytes"
	"context"
	"errors"
	"net"
	"regexp"
	"runtime/debug"
	"testing"
	"time"

	"driftlock/internal/testkit"
	"driftlock/internal/testkit/child"
	"driftlock/internal/testkit/machines"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest"

	"github.com/redis/go-redis/v9"
)

// TestStuckSubscriptionNamesTheClock: a subscription is stopped while go-redis dials for it, and holds its mutex. The
// run has a process of its own, because it never ends, and a watchdog sees the goroutines of all runs.
func TestStuckSubscriptionNamesTheClock(t *testing.T) {
	machines.Exclude(t)
	testkit.Thorough(t) // the watchdog waits for ten real seconds
	t.Parallel()
	dials, never := make(chan struct{}, 1), make(chan struct{})
	dial := func(context.Context, string, string) (net.Conn, error) {
		if bytes.Contains(debug.Stack(), []byte("ReceiveTimeout")) {
			dials <- struct{}{}
			<-never
		}
		return nil, errors.New("the server is down")
	}
	child.Fails(t, func() {
		_, err := sim.Run(scenario.Plain(1, 1), simtest.InBubble(t), sim.Do(func(p *sim.Process) {
			client := redis.NewClient(&redis.Options{Addr: "127.0.0.1:0", Dialer: dial})
			stop := redlock.RedisNode(client).(redlock.Listener).Listen("k", func() {})
			<-dials
			stop()
			p.Sleep(time.Second)
		}))
		t.Fatal(err)
	}, regexp.QuoteMeta("redlock.WithClock(p.Clock())"))
}
