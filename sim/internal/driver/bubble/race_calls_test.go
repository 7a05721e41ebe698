package bubble_test

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/signal"
	"runtime"
	"sync"
	"time"

	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/model"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"

	"github.com/redis/go-redis/v9"
	"pgregory.net/rapid"
)

// This file has the calls that a workload can make, for the tests of false races.

// A preparedCall does what must come before a call, and returns the call.
type preparedCall func(p *sim.Process) (call func())

const leaseTTL = 10 * time.Second

var workloadCalls = map[string]preparedCall{
	"Client":     alone(func(p *sim.Process) { p.Client() }),
	"Name":       alone(func(p *sim.Process) { p.Name() }),
	"Nodes":      alone(func(p *sim.Process) { p.Nodes() }),
	"Context":    alone(func(p *sim.Process) { _ = p.Context().Err() }),
	"Scenario":   alone(func(p *sim.Process) { p.Scenario().Clone() }),
	"TrueTime":   alone(func(p *sim.Process) { p.TrueTime() }),
	"Rand":       alone(func(p *sim.Process) { p.Rand("n", 10) }),
	"Reached":    alone(func(p *sim.Process) { p.Reached("here") }),
	"Assert":     alone(func(p *sim.Process) { p.Assert("it holds", true, "") }),
	"Shared":     alone(func(p *sim.Process) { p.Shared("n", func() any { return 1 }) }),
	"Logf":       alone(func(p *sim.Process) { p.Logf("here") }),
	"LogHandler": alone(func(p *sim.Process) { slog.New(simtest.LogHandler(p, nil)).Info("here") }),
	"Go":         alone(func(p *sim.Process) { p.Go(func(*sim.Process) { waitForHelper() }) }),
	"Input":      alone(func(p *sim.Process) { simtest.Input(p, rapid.Bool(), "b") }),
	"Repeat":     alone(func(p *sim.Process) { simtest.Repeat(p, map[string]func(){"wait": waitForHelper}) }),

	"Clock":     alone(func(p *sim.Process) { p.Clock().Now() }),
	"WallClock": alone(func(p *sim.Process) { p.WallClock().Now() }),
	"WallSleep": alone(func(p *sim.Process) { p.WallClock().Sleep(time.Millisecond) }),
	"WallHolds": alone(func(p *sim.Process) { p.Holds("wall", p.WallClock().Now().Add(time.Hour).UTC()) }),
	"Sleep":     alone(func(p *sim.Process) { p.Sleep(0) }),
	"After":     alone(func(p *sim.Process) { <-p.Clock().After(time.Millisecond) }),
	"AfterFunc": alone(func(p *sim.Process) { p.Clock().AfterFunc(0, waitForHelper) }),
	"Ticker":    func(p *sim.Process) func() { return p.Clock().NewTicker(time.Second).Stop },

	"Critical":     alone(func(p *sim.Process) { p.Critical("job") }),
	"CriticalUpTo": alone(func(p *sim.Process) { p.CriticalUpTo("pool", 2) }),
	"leave":        func(p *sim.Process) func() { return p.Critical("job") },
	"Resource":     alone(func(p *sim.Process) { p.Resource("local").Read(p.Context()) }),
	"local write":  alone(func(p *sim.Process) { p.Resource("local").Write(p.Context()) }),
	"remote write": alone(func(p *sim.Process) { p.Resource("remote").Write(p.Context()) }),
	"Holds":        holding(func(p *sim.Process) { p.Holds("k", time.Now().Add(time.Second)) }),
	"Fence":        holding(func(p *sim.Process) { p.Fence("k", 1) }),
	"Drops":        holding(func(p *sim.Process) { p.Drops("k") }),

	"Transport":       alone(func(p *sim.Process) { p.Transport() }),
	"Lock":            alone(func(p *sim.Process) { p.Lock().TryAcquire(p.Context(), "k", leaseTTL) }),
	"Remaining":       locked(func(l lease) { l.token.Remaining() }),
	"Extend":          locked(func(l lease) { l.Extend(l.ctx, "k", l.token, leaseTTL) }),
	"TryExtend":       locked(func(l lease) { l.TryExtend(l.ctx, "k", l.token, leaseTTL) }),
	"AcquireOrExtend": locked(func(l lease) { l.AcquireOrExtend(l.ctx, "k", l.token, leaseTTL) }),
	"Release":         locked(func(l lease) { l.Release(l.ctx, "k", l.token) }),
	"Witness":         alone(func(p *sim.Process) { p.Witness(waitingLock{}).Extend(p.Context(), "k", redlock.Token{}, leaseTTL) }),
	"Acquire that times out": locked(func(l lease) {
		ctx, cancel := context.WithTimeout(l.ctx, 700*time.Millisecond)
		defer cancel()
		l.Acquire(ctx, "k", leaseTTL)
	}),
	"Do": alone(func(p *sim.Process) {
		redlock.Do(p.Context(), p.Lock(), "k", time.Second, func(context.Context, redlock.Token) error {
			waitForHelper()
			return nil
		})
	}),

	"Call":              alone(func(p *sim.Process) { onFake(p, func() { p.Resource("local").Write(p.Context()) }) }),
	"Call in a cleanup": alone(func(p *sim.Process) { p.Cleanup(func() { betweenSleepAndWait(func() { onFake(p, func() {}) }) }) }),

	"Peers":    alone(func(p *sim.Process) { p.Peers() }),
	"Promises": alone(func(p *sim.Process) { p.Promises("k", "c2", p.Clock().Now().Add(time.Second)) }),
	"Promises in a fake": alone(func(p *sim.Process) {
		onFake(p, func() { p.Promises("k", "c1", time.Time{}) })
	}),
	"OpenMailbox": alone(func(p *sim.Process) { sim.OpenMailbox[int](p, "n") }),
	"Send":        withMailbox(func(_ *sim.Process, box *sim.Mailbox[int]) { box.Send("c2", 1) }),
	"Receive":     withMailbox(func(p *sim.Process, box *sim.Mailbox[int]) { box.Receive(p.Context()) }),
	"Chan": withMailbox(func(p *sim.Process, box *sim.Mailbox[int]) {
		select {
		case <-box.Chan():
		case <-p.Context().Done():
		}
	}),
	"Receive that times out": alone(func(p *sim.Process) {
		ctx, cancel := context.WithTimeout(p.Context(), 700*time.Millisecond)
		defer cancel()
		sim.OpenMailbox[int](p, "empty").Receive(ctx)
	}),

	"new Redis client": alone(func(p *sim.Process) { simredis.Client(p, "A").Incr(p.Context(), "n") }),
	"Redis command":    withRedis(func(p *sim.Process, c *redis.Client) { c.Incr(p.Context(), "n") }),
	"Subscribe":        withRedis(func(p *sim.Process, c *redis.Client) { c.Subscribe(p.Context(), "news") }),
	"Close":            withRedis(func(_ *sim.Process, c *redis.Client) { c.Close() }),
	"cancelled dial": alone(func(p *sim.Process) {
		ctx, cancel := context.WithCancel(p.Context())
		cancel()
		simredis.Dialer(p, "A")(ctx, "tcp", "")
	}),
	"Eventually": withRedis(func(p *sim.Process, c *redis.Client) {
		p.Eventually("Redis is read", func() error {
			c.Get(context.Background(), "n")
			waitForHelper()
			return nil
		})
	}),
	"Cleanup": withRedis(func(p *sim.Process, c *redis.Client) {
		p.Cleanup(func() { betweenSleepAndWait(func() { c.Get(context.Background(), "n") }) })
		p.Cleanup(func() {
			p.Go(func(*sim.Process) {})
			waitForHelper()
		})
	}),
	"Cleanup after the end": alone(func(p *sim.Process) {
		context.AfterFunc(p.Context(), func() { betweenSleepAndWait(func() { p.Cleanup(func() {}) }) })
	}),
	"model": func(p *sim.Process) func() {
		v, done := model.Variable[int](p, "v").StaleFor(time.Millisecond), func() model.Outcome { return model.Done }
		model.Do(p, done, v.Becomes(1))
		return func() { v.Possible(model.Do(p, done)) }
	},
}

// machineCalls would reach the real operating system without machines.
var machineCalls = map[string]preparedCall{
	"time.Now":   alone(func(*sim.Process) { runtime.KeepAlive(time.Now()) }),
	"Boottime":   alone(func(*sim.Process) { clock.Boottime().Now() }),
	"long timer": alone(func(*sim.Process) { clock.Boottime().NewTimer(time.Hour).Stop() }),
	"Hostname":   alone(func(*sim.Process) { os.Hostname() }),
	"slog":       alone(func(*sim.Process) { slog.Info("here") }),
	"Notify":     alone(func(*sim.Process) { signal.Notify(make(chan os.Signal, 1)) }),
	"LookupHost": alone(func(*sim.Process) { net.LookupHost("c2") }),
	"Dial":       alone(func(*sim.Process) { net.Dial("tcp", "A:6379") }),
	"refusal":    alone(func(*sim.Process) { net.Dial("tcp", "c2:80") }),
	"Listen":     alone(func(*sim.Process) { net.Listen("tcp", ":0") }),
	"HTTP": func(p *sim.Process) func() {
		go http.ListenAndServe(":80", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			betweenSleepAndWait(func() { fmt.Fprint(w, p.Resource("local").Write(r.Context())) })
		}))
		return func() { http.Head("http://c1") }
	},
}

// failingCalls end the run, with their name in the message.
var failingCalls = map[string]preparedCall{
	"Fatalf":  alone(func(p *sim.Process) { p.Fatalf("Fatalf") }),
	"Errorf":  alone(func(p *sim.Process) { p.Errorf("Errorf") }),
	"FailNow": alone((*sim.Process).FailNow),
}

func alone(call func(*sim.Process)) preparedCall {
	return func(p *sim.Process) func() { return func() { call(p) } }
}

// holding makes a call after another goroutine has renewed the lock, as a watchdog does.
func holding(call func(*sim.Process)) preparedCall {
	return func(p *sim.Process) func() {
		p.Holds("k", time.Time{})
		time.AfterFunc(time.Second/3, func() { p.Holds("k", time.Time{}) })
		return func() { call(p) }
	}
}

type lease struct {
	redlock.Locker
	ctx   context.Context
	token redlock.Token
}

func locked(call func(lease)) preparedCall {
	return func(p *sim.Process) func() {
		l := lease{Locker: p.Lock(), ctx: p.Context()}
		l.token, _ = l.TryAcquire(l.ctx, "k", leaseTTL) // without a token, the call takes its path for errors
		return func() { call(l) }
	}
}

func withRedis(call func(*sim.Process, *redis.Client)) preparedCall {
	return func(p *sim.Process) func() {
		c := simredis.Client(p, "A")
		c.Ping(p.Context())
		return func() { call(p, c) }
	}
}

// withMailbox makes a call on a mailbox in which a message arrives a little later.
func withMailbox(call func(*sim.Process, *sim.Mailbox[int])) preparedCall {
	return func(p *sim.Process) func() {
		box := sim.OpenMailbox[int](p, "n")
		time.AfterFunc(1100*time.Millisecond, func() { box.Send(p.Client(), 1) })
		return func() { call(p, box) }
	}
}

// A waitingLock is a user's lock that waits for its own goroutines, and whose tokens have no deadline.
type waitingLock struct{ redlock.Locker }

func (waitingLock) Extend(context.Context, string, redlock.Token, time.Duration) error {
	waitForHelper()
	return nil
}

func waitForHelper() {
	var helper sync.WaitGroup
	helper.Go(func() { time.Sleep(time.Second) })
	helper.Wait()
}
