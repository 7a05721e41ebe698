package redlock_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"regexp"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"driftlock/internal/testkit"
	"driftlock/redlock"

	"github.com/redis/go-redis/v9"
)

// A movingProxy accepts maintenance notifications, as Redis Enterprise does. Now and then it sends MOVING, which tells the
// client to replace the connection by one to the proxy's own address.
type movingProxy struct {
	net.Listener
	server string
	moves  atomic.Int64
	dials  atomic.Int64
}

var refusedNotifications = regexp.MustCompile(`(?i)-ERR unknown subcommand[^\r]*'maint_notifications'[^\r]*`)

func (p *movingProxy) serve() {
	for {
		client, err := p.Accept()
		if err != nil {
			return
		}
		server, err := net.Dial("tcp", p.server)
		if err != nil {
			client.Close()
			continue
		}
		p.dials.Add(1)
		replies := 0
		go forward(client, server, func(request []byte) []byte { return request })
		go forward(server, client, func(reply []byte) []byte {
			const handshake = 5
			replies++
			reply = refusedNotifications.ReplaceAll(reply, []byte("+OK"))
			if replies <= handshake || rand.IntN(20) > 0 {
				return reply
			}
			addr := p.Addr().String()
			return fmt.Appendf(nil, ">4\r\n$6\r\nMOVING\r\n:%d\r\n:15\r\n$%d\r\n%s\r\n%s", p.moves.Add(1), len(addr), addr, reply)
		})
	}
}

func forward(from, to net.Conn, edit func([]byte) []byte) {
	defer from.Close()
	defer to.Close()
	buffer := make([]byte, 1<<16)
	for {
		n, err := from.Read(buffer)
		if err != nil {
			return
		}
		to.Write(edit(buffer[:n]))
	}
}

// TestMovingMixesUpNoReplies: while it replaced a connection, go-redis 9.23 gave a command the reply to another about once
// in 2,000 notifications. A refused SET could then read the OK of the application's.
func TestMovingMixesUpNoReplies(t *testing.T) {
	testkit.Long(t)
	const moves = 20_000
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	wantError(t, err)
	defer listener.Close()
	proxy := &movingProxy{Listener: listener, server: startServers(t, 1)[0].Addr}
	go proxy.serve()
	client := newClient(t, listener.Addr().String(), func(o *redis.Options) { o.PoolSize = 8 })
	wantError(t, client.Set(t.Context(), "held", "somebody else", 0).Err())

	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	goesOn := func() bool { return proxy.moves.Load() < moves && !t.Failed() && ctx.Err() == nil }
	var application sync.WaitGroup
	for worker := range 32 {
		application.Go(func() {
			for i := 0; goesOn(); i++ {
				want := fmt.Sprint(worker, "-", i)
				if got, err := setAndEcho(ctx, client, want, worker%2 == 0); err == nil && got != want {
					t.Errorf("ECHO %s got the reply %q", want, got)
				}
			}
		})
	}
	l, refusals := lockOn(t, client), 0
	for goesOn() {
		switch _, err := l.TryAcquire(ctx, "held", longTTL); {
		case err == nil:
			t.Error("a held key was granted")
		case errors.Is(err, redlock.ErrLockAlreadyHeld):
			refusals++
		}
	}
	application.Wait()
	t.Logf("%d notifications, %d connections, %d refusals", proxy.moves.Load(), proxy.dials.Load(), refusals)
	if !t.Failed() && (ctx.Err() != nil || proxy.dials.Load() < moves/10 || refusals == 0) {
		t.Error("that is too few to show anything")
	}
}

func setAndEcho(ctx context.Context, c *redis.Client, text string, inPipeline bool) (string, error) {
	if !inPipeline {
		c.Set(ctx, "app", 1, 0)
		return c.Echo(ctx, text).Result()
	}
	pipe := c.Pipeline()
	pipe.Set(ctx, "app", 1, 0)
	echo := pipe.Echo(ctx, text)
	pipe.Exec(ctx)
	return echo.Result()
}
