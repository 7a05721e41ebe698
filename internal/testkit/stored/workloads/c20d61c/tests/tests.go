package tests

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"

	"github.com/redis/go-redis/v9"
)

// Tests are those that fail with the files in testdata.
var Tests = []testing.InternalTest{
	{Name: "TestBuggyOnMachinesAnyOwner", F: TestBuggyOnMachinesAnyOwner},
	{Name: "TestBuggyOnMachinesElapsedIgnored", F: TestBuggyOnMachinesElapsedIgnored},
	{Name: "TestBuggyOnMachinesHost", F: TestBuggyOnMachinesHost},
	{Name: "TestBuggyOnMachinesOneTerm", F: TestBuggyOnMachinesOneTerm},
	{Name: "TestBuggyOnMachinesPopThenMark", F: TestBuggyOnMachinesPopThenMark},
	{Name: "TestBuggyOnMachinesReadBeforeWatch", F: TestBuggyOnMachinesReadBeforeWatch},
	{Name: "TestBuggyOnMachinesReaperQuits", F: TestBuggyOnMachinesReaperQuits},
	{Name: "TestBuggyReadme", F: TestBuggyReadme},
}

func TestBuggyReadme(t *testing.T) {
	simtest.Check(t, sim.Service(), func(p *sim.Process) {
		ctx, rdb := p.Context(), simredis.Client(p, "A")
		if rdb.SetNX(ctx, "lock", p.Name(), 10*time.Second).Val() {
			defer rdb.Del(ctx, "lock")
			p.Resource("stock").Read(ctx)
			p.Sleep(time.Second)
			p.Resource("stock").Write(ctx)
		}
	})
}

// A write to a host can arrive after its sender has lost the lock.
func TestBuggyOnMachinesHost(t *testing.T) {
	storage := func(p *sim.Process) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if balance := p.Resource("balance"); r.Method == http.MethodPut {
				balance.Write(r.Context())
			} else {
				balance.Read(r.Context())
			}
		})
	}
	check(t, sim.Service().Durable(), func(p *sim.Process) {
		redlock.Do(p.Context(), p.Lock(), "wallet", 5*time.Second, func(ctx context.Context, _ redlock.Token) error {
			for _, method := range []string{http.MethodGet, http.MethodPut} {
				request, _ := http.NewRequestWithContext(ctx, method, "http://storage/balance", strings.NewReader(""))
				reply, err := http.DefaultClient.Do(request)
				if err != nil {
					return err
				}
				io.Copy(io.Discard, reply.Body)
				reply.Body.Close()
			}
			return nil
		})
	}, simtest.HTTPHost("storage", storage))
}

func check(t *testing.T, space sim.Space, work sim.Workload, options ...sim.Option) {
	t.Helper()
	simtest.RequireMachines(t)
	simtest.Check(t, space, work, options...)
}

func connect(p *sim.Process) *redis.Client {
	rdb := redis.NewClient(&redis.Options{Addr: "A:6379"})
	p.Cleanup(func() { rdb.Close() })
	return rdb
}

// shared needs no mutex, because one goroutine runs at a time.
func shared[T any](p *sim.Process, name string) *T {
	return p.Shared(name, func() any { return new(T) }).(*T)
}

func set[K comparable](p *sim.Process, name string) map[K]bool {
	return p.Shared(name, func() any { return map[K]bool{} }).(map[K]bool)
}

// update is a read, some work, and a write, marked in both ways that the manual has.
func update(p *sim.Process, d time.Duration) func(context.Context) error {
	return func(ctx context.Context) error {
		defer p.Critical("data")()
		if err := p.Resource("data").Read(ctx); err != nil {
			return err
		}
		if err := sleep(ctx, d); err != nil {
			return err
		}
		return p.Resource("data").Write(ctx)
	}
}

func renewing(bug Bug) sim.Workload {
	return func(p *sim.Process) { WithRenewedLock(p.Context(), connect(p), bug, update(p, 25*time.Second)) }
}

func testRenew(t *testing.T, bug Bug) {
	check(t, sim.Service(), renewing(bug), simtest.LockKeys("lock:*"))
}

func leading(bug Bug) sim.Workload {
	return func(p *sim.Process) {
		last := shared[time.Duration](p, "last")
		p.Eventually("there is a leader", func() error {
			if p.TrueTime()-*last > 5*time.Second {
				return fmt.Errorf("none since %v", *last)
			}
			return nil
		})
		Elect(p.Context(), connect(p), bug, func(ctx context.Context) {
			defer p.Critical("leader")()
			for sleep(ctx, time.Second) == nil {
				*last = p.TrueTime()
			}
		})
	}
}

func testLeader(t *testing.T, bug Bug) {
	check(t, sim.Service(), leading(bug), simtest.LockKeys("leader"))
}

// A length says how long the work takes.
type length func(*sim.Process) time.Duration

func seconds(n time.Duration) length {
	return func(*sim.Process) time.Duration { return n * time.Second }
}

func queueing(bug Bug) sim.Workload {
	return func(p *sim.Process) {
		ctx, q := p.Context(), Queue{connect(p), bug}
		accepted, done := set[string](p, "accepted"), set[string](p, "done")
		p.Eventually("each accepted job is done", func() error {
			for job := range accepted {
				if !done[job] {
					return fmt.Errorf("%s is not", job)
				}
			}
			return nil
		})
		go q.Reap(ctx)
		go func() {
			for range 3 {
				n := shared[int](p, "n")
				*n++
				if job := fmt.Sprint("job", *n); q.Add(ctx, job) == nil {
					accepted[job] = true
				}
				sleep(ctx, 3*time.Second)
			}
		}()
		q.Work(ctx, func(ctx context.Context, job string) error {
			if err := sleep(ctx, 2*time.Second); err != nil {
				return err
			}
			done[job] = true
			return nil
		})
	}
}

func testQueue(t *testing.T, bug Bug) {
	check(t, sim.Service().Durable().TTL(visibility), queueing(bug))
}

func counting(bug Bug, calls int) sim.Workload {
	return func(p *sim.Process) {
		ctx, rdb, given := p.Context(), connect(p), set[int](p, "given")
		for i := 0; i < calls && sleep(ctx, time.Second) == nil; i++ {
			if n, err := NextInvoice(ctx, rdb, bug); err == nil {
				if given[n] {
					p.Fatalf("number %d was given twice", n)
				}
				given[n] = true
			}
		}
	}
}

func testCounter(t *testing.T, bug Bug) { check(t, sim.Service().Durable(), counting(bug, 3)) }

func redlocking(bug Bug, work length) sim.Workload {
	return func(p *sim.Process) { WithRedlock(p.Context(), connectAll(p), bug, update(p, work(p))) }
}

func connectAll(p *sim.Process) (nodes []*redis.Client) {
	for _, name := range p.Nodes() {
		rdb := redis.NewClient(&redis.Options{Addr: name + ":6379", ContextTimeoutEnabled: true})
		p.Cleanup(func() { rdb.Close() })
		nodes = append(nodes, rdb)
	}
	return nodes
}

func testRedlock(t *testing.T, bug Bug) {
	check(t, sim.Service().Nodes(5, 5), redlocking(bug, seconds(2)), simtest.LockKeys("lock:*"))
}

func TestBuggyOnMachinesAnyOwner(t *testing.T) { testRenew(t, "AnyOwner") }

func TestBuggyOnMachinesOneTerm(t *testing.T) { testLeader(t, "OneTerm") }

func TestBuggyOnMachinesPopThenMark(t *testing.T) { testQueue(t, "PopThenMark") }

func TestBuggyOnMachinesReaperQuits(t *testing.T) { testQueue(t, "ReaperQuits") }

func TestBuggyOnMachinesReadBeforeWatch(t *testing.T) { testCounter(t, "ReadBeforeWatch") }

func TestBuggyOnMachinesElapsedIgnored(t *testing.T) { testRedlock(t, "ElapsedIgnored") }
