package check_test

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/internal/judge"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"

	"github.com/redis/go-redis/v9"
)

// oneClient is a small space without Redis.
func oneClient() sim.Space { return inMemory().Clients(1, 1) }

// failsFromItsFile checks that the scenario of a failure fails by itself.
func (r result) failsFromItsFile(t *testing.T, w sim.Workload, options ...sim.Option) {
	t.Helper()
	if o := newJudge(t, w, options...).Rule(r.small, judge.AsItIs, judge.How{}).Final; !o.Failed() {
		t.Errorf("the file passes:\n%s", r.small.AppendJSON(nil))
	}
}

func repeats(name string, action func(*sim.Process)) sim.Workload {
	return func(p *sim.Process) {
		simtest.Repeat(p, map[string]func(){name: func() { action(p) }, "other": func() {}})
	}
}

func TestStuckAction(t *testing.T) {
	hangs := repeats("receive", func(p *sim.Process) { <-p.Context().Done() })
	t.Run("fails", func(t *testing.T) {
		r := check(t, oneClient().Calm(), 0, hangs)
		r.fails(t, `stuck-action here: c1 has begun the action "receive"`, `after 55m without faults. It waits at judge_findings_test.go:\d+`,
			`Inputs: c1 did receive\(\) Known`)
		r.failsFromItsFile(t, hangs)
	})
	t.Run("may be allowed", func(t *testing.T) {
		allowed := simtest.AllowWarnings("stuck-action:receive")
		check(t, oneClient().Calm(), 0, hangs, allowed).passes(t, "!stuck-action")
		check(t, oneClient().Calm(), 0, hangs, simtest.AllowWarnings("stuck-action:other")).fails(t, "stuck-action")
	})
	slow := repeats("export", func(p *sim.Process) { _ = p.Sleep(20 * time.Minute) })
	t.Run("slow is not never", func(t *testing.T) {
		check(t, oneClient().Calm(), 0, slow).passes(t, `!\[stuck-action`)
	})
	t.Run("unless the space says so", func(t *testing.T) {
		check(t, oneClient().Calm().Recovery(time.Minute), 0, slow).fails(t, "after 1m without faults")
	})
}

// echo sends back what it reads.
var echo = simtest.Host("echo", func(*sim.Process) {
	l, _ := net.Listen("tcp", ":7000")
	for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
		go io.Copy(conn, conn)
	}
})

// asksEcho makes a call every ten seconds, and dials again after an error.
func asksEcho(call func(ctx context.Context, conn net.Conn) error) sim.Workload {
	return func(p *sim.Process) {
		for p.Sleep(time.Second) == nil {
			conn, err := net.DialTimeout("tcp", "echo:7000", time.Second)
			for err == nil && p.Sleep(10*time.Second) == nil {
				err = call(p.Context(), conn)
			}
			if conn != nil {
				conn.Close()
			}
		}
	}
}

func ping(_ context.Context, conn net.Conn) error {
	conn.Write([]byte("ping"))
	_, err := io.ReadFull(conn, make([]byte, 4))
	return err
}

func TestSilenceByDefault(t *testing.T) {
	onMachines(t)
	t.Run("a call without a deadline", func(t *testing.T) {
		r := check(t, oneClient(), 0, asksEcho(ping), echo)
		r.fails(t, "stuck-call here: c1 still waits for the reply", "Note: .*went silent for good", "a deadline: it has none")
		r.failsFromItsFile(t, asksEcho(ping), echo)
	})
	t.Run("a Redis command without a deadline", func(t *testing.T) {
		reads := func(p *sim.Process) {
			go redis.NewClient(&redis.Options{Addr: "A:6379", ReadTimeout: -1}).Get(p.Context(), "k")
			<-p.Context().Done()
		}
		r := check(t, sim.Service().Clients(1, 1), 0, reads)
		r.fails(t, "stuck-call here: c1 still waits for the reply to its GET", "go-redis needs a ReadTimeout")
		r.failsFromItsFile(t, reads)
	})
	t.Run("a deadline that is ignored", func(t *testing.T) {
		check(t, oneClient(), 0, asksEcho(func(ctx context.Context, conn net.Conn) error {
			ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
			defer cancel()
			return ping(ctx, conn)
		}), echo).fails(t, `under a deadline of 5s \(judge_findings_test.go:\d+\)`)
	})
	t.Run("a reader of its own", func(t *testing.T) {
		check(t, oneClient(), 0, asksEcho(func(_ context.Context, conn net.Conn) error {
			done := make(chan error, 1)
			go func() {
				_, err := io.ReadFull(conn, make([]byte, 4))
				done <- err
			}()
			conn.Write([]byte("ping"))
			return <-done
		}), echo).fails(t, "c1 has made no request in")
	})
	t.Run("a read timeout that outlasts the recovery period", func(t *testing.T) {
		short := oneClient().Length(20 * time.Second).Recovery(10 * time.Second)
		check(t, short, 0, asksEcho(func(ctx context.Context, conn net.Conn) error {
			conn.SetDeadline(time.Now().Add(time.Minute))
			return ping(ctx, conn)
		}), echo).passes(t)
	})
	t.Run("a read timeout late in a long run", func(t *testing.T) {
		check(t, sim.Service().Clients(1, 1).Length(20*time.Minute), 0, func(p *sim.Process) {
			rdb := redis.NewClient(&redis.Options{Addr: "A:6379", ReadTimeout: 5 * time.Minute})
			defer rdb.Close()
			time.AfterFunc(19*time.Minute, func() { rdb.Incr(p.Context(), "n") })
			<-p.Context().Done()
		}).hasNoFailedRun(t)
	})
	t.Run("a call in a run without lines", func(t *testing.T) {
		j := newJudge(t, asksEcho(ping), echo)
		saved := check(t, oneClient(), 0, asksEcho(ping), echo).small
		if fast := j.Try(saved, judge.How{NoLines: true}); !fast.RecursIn(j.Try(saved, judge.How{})) {
			t.Errorf("its rerun has another failure than %s", fast.Signature())
		}
	})
	t.Run("a deadline", func(t *testing.T) {
		check(t, oneClient(), 0, asksEcho(func(ctx context.Context, conn net.Conn) error {
			conn.SetDeadline(time.Now().Add(time.Second))
			return ping(ctx, conn)
		}), echo).passes(t, "!Warning")
	})
	t.Run("ruled out", func(t *testing.T) {
		check(t, oneClient().Without("silence"), 0, asksEcho(ping), echo).passes(t, "!Warning")
		check(t, oneClient().Without("loss"), 0, asksEcho(ping), echo).passes(t, "!Warning")
	})
	withCheck := func(p *sim.Process) {
		last := sim.Shared(p, "last", func() *time.Duration { return new(time.Duration) })
		p.Eventually("it has worked lately", func() error {
			if p.TrueTime()-*last > 30*time.Second {
				return errors.New("it has not")
			}
			return nil
		})
		asksEcho(func(ctx context.Context, conn net.Conn) error {
			defer func() { *last = p.TrueTime() }()
			return ping(ctx, conn)
		})(p)
	}
	t.Run("t.Errorf can be allowed", func(t *testing.T) {
		space := oneClient().Durable().Without("death").Recovery(10 * time.Minute)
		check(t, space, 0, asksEcho(func(ctx context.Context, conn net.Conn) error {
			began := time.Now()
			err := ping(ctx, conn)
			if time.Since(began) > 9*time.Minute {
				t.Error("this line is expected, and must not fail the test")
			}
			return err
		}), echo, simtest.AllowWarnings("fails-in-silence")).passes(t, `t.Errorf.*\[fails-in-silence\]`)
	})
	t.Run("the space need not ask for it", func(t *testing.T) {
		check(t, oneClient().Without("silence"), 0, withCheck, echo).passes(t, "!fails-in-silence")
		check(t, oneClient(), 0, withCheck, echo).fails(t, "no-recovery")
		check(t, oneClient().With("silence"), 0, withCheck, echo).fails(t, "no-recovery")
	})
}

func TestGoroutineLeak(t *testing.T) {
	onMachines(t)
	timesOut := func(room int) sim.Workload {
		return repeats("get", func(*sim.Process) {
			done := make(chan bool, room)
			go func() {
				time.Sleep(2 * time.Second)
				done <- true
			}()
			select {
			case <-done:
			case <-time.After(time.Second):
			}
		})
	}
	every := func(f func(p *sim.Process)) sim.Workload {
		return func(p *sim.Process) {
			for p.Sleep(5*time.Second) == nil {
				f(p)
			}
		}
	}
	calm := oneClient().Calm()
	sendsNothing := simtest.AllowWarnings("no-evidence")
	t.Run("a send", func(t *testing.T) {
		r := check(t, calm, 0, timesOut(0))
		r.fails(t, `leaves a goroutine behind at judge_findings_test.go:\d+`, "its receiver has gone")
		r.failsFromItsFile(t, timesOut(0))
		check(t, calm, 0, timesOut(1), sendsNothing).passes(t, "!goroutine-leak")
	})
	t.Run("growth", func(t *testing.T) {
		leaks := every(func(p *sim.Process) { go func() { <-p.Context().Done() }() })
		check(t, calm, 0, leaks).fails(t, "goroutine-leak")
	})
	slow := every(func(*sim.Process) { go func() { time.Sleep(5 * time.Minute) }() })
	t.Run("slow goroutines", func(t *testing.T) {
		check(t, calm, 0, slow, sendsNothing).passes(t, `!\[goroutine-leak`)
	})
	t.Run("a search that stops checking says so", func(t *testing.T) {
		check(t, calm, 20, slow, sendsNothing).passes(t,
			`Later runs were not checked for goroutine-leak there.* \[slow-recovery\]`)
	})
	t.Run("listeners and generators", func(t *testing.T) {
		check(t, calm, 0, func(p *sim.Process) {
			for range 5 {
				go func() { make(chan int) <- 1 }()
			}
			for range 5 {
				p.Sleep(time.Second)
				go func() { <-p.Context().Done() }()
			}
		}, sendsNothing).passes(t, "!goroutine-leak")
	})
}

func TestRetryStorm(t *testing.T) {
	onMachines(t)
	busy := simtest.HTTPHost("api:80", func(*sim.Process) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) })
	})
	retries := func(backoff time.Duration) sim.Workload {
		return func(p *sim.Process) {
			rdb := simredis.Client(p, "A")
			for range 600 {
				rdb.Incr(p.Context(), "attempts")
				time.AfterFunc(time.Millisecond/2, func() {}).Stop() // as a driver does that watches its writes
				if res, err := http.Get("http://api"); err == nil {
					res.Body.Close()
				}
				time.Sleep(backoff)
			}
		}
	}
	calm := sim.Service().Calm().Clients(1, 1)
	neverWorks := simtest.AllowErrors("HTTP to api")
	check(t, calm, 0, retries(0), busy, neverWorks).fails(t, `^retry-storm .* 500 times within .* without waiting for a timer`)
	check(t, calm, 0, retries(time.Millisecond), busy, neverWorks).passes(t, "!retry-storm")
}

// The trace shows such a reply as "500 bytes", which begins like the status of a server error.
func TestEchoOf500BytesIsNoStorm(t *testing.T) {
	onMachines(t)
	check(t, sim.Service().Calm().Nodes(0, 0).Clients(1, 1), 0, func(*sim.Process) {
		conn, err := net.Dial("tcp", "echo:7000")
		for data, n := make([]byte, 500), 0; err == nil && n < 600; n++ {
			conn.Write(data)
			_, err = io.ReadFull(conn, data)
		}
	}, echo).hasNoFailedRun(t, "!retry-storm")
}
