// Package scale has the tests that "bench scale" measures. The flag -size says how much work each has.
package scale

import (
	"context"
	"flag"
	"fmt"
	"sync"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/simlock"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
	"driftlock/sim/tune"

	"pgregory.net/rapid"
)

const (
	ttl = 10 * time.Second

	// length is for clients that are busy throughout. By default each of the first ten lengthens the run, so ten times the clients
	// would have more than ten times the work.
	length = 12 * ttl
)

var sizeFlag = flag.Int("size", 0, "how much work a test has")

func size(t *testing.T) int {
	if *sizeFlag == 0 {
		t.Skip(`"bench scale" runs this`)
	}
	return *sizeFlag
}

func service(clients int) sim.Space { return sim.Service().Clients(clients, clients) }

func property(t *testing.T, factor string, clients int) {
	space := sim.Drift(clock.Percent).TTL(ttl).Factor(factor).Buffer(2*time.Millisecond).Clients(clients, clients).Nodes(5, 5)
	rapid.Check(t, func(rt *rapid.T) { simtest.Run(t, rt, simtest.Scenarios(space).Draw(rt, "scenario"), nil) })
}

func TestChecks(t *testing.T) {
	flag.Set("rapid.checks", fmt.Sprint(size(t)))
	property(t, "0.02", 3)
}

func TestProperty(t *testing.T)        { property(t, "0.02", size(t)) }
func TestFailingProperty(t *testing.T) { property(t, "0.01", size(t)) }

// leases takes a plain lease on one key after another.
func leases(keys int) sim.Workload {
	return func(p *sim.Process) {
		rdb := simredis.Client(p, "A")
		for i := range keys {
			ctx, cancel := context.WithTimeout(p.Context(), ttl*8/10)
			if rdb.SetNX(ctx, fmt.Sprint("lock:", i), p.Name(), ttl).Val() && ctx.Err() == nil {
				leave := p.Critical(fmt.Sprint("export-", i))
				<-ctx.Done()
				leave()
			}
			cancel()
		}
	}
}

func TestLease(t *testing.T) {
	simtest.Check(t, service(size(t)), leases(1), simtest.LockKeys("lock:*"))
}
func TestKeys(t *testing.T) {
	simtest.Check(t, service(2), leases(size(t)), simtest.LockKeys("lock:*"))
}

// worker takes the lock for a short job every five seconds, until the run ends.
func worker(p *sim.Process) {
	lock := p.Lock()
	for p.Context().Err() == nil {
		redlock.Do(p.Context(), lock, "job", ttl, func(ctx context.Context, _ redlock.Token) error {
			defer p.Critical("job")()
			select {
			case <-ctx.Done():
			case <-time.After(100 * time.Millisecond):
			}
			return nil
		})
		time.Sleep(5 * time.Second)
	}
}

func TestWorkers(t *testing.T) { simtest.Check(t, service(size(t)).Length(length), worker) }

func TestLength(t *testing.T) {
	simtest.Check(t, service(2).Length(time.Duration(size(t))*time.Minute), worker)
}

func TestSweep(t *testing.T) {
	_, err := tune.Experiment{
		Axes: []tune.Dimension{tune.Clients(size(t)), tune.TTLs(ttl)}, Runs: 20, Options: []sim.Option{simtest.InBubble(t)},
		Workload: func(p *sim.Process, _ tune.Setting) { worker(p) },
		Edit:     func(sc *sim.Scenario, _ tune.Setting) { sc.Until = clock.Duration(length) },
	}.Run(t.Context())
	if err != nil {
		t.Fatal(err)
	}
}

func TestRequests(t *testing.T) {
	requests := size(t)
	simtest.Check(t, service(2), func(p *sim.Process) {
		rdb := simredis.Client(p, "A")
		for i := 0; i < requests && p.Context().Err() == nil; i++ {
			rdb.Incr(p.Context(), fmt.Sprint("n:", i))
			p.Reached("sent")
		}
	}, simtest.Control(false))
}

func TestCalls(t *testing.T) {
	calls := size(t)
	simtest.Check(t, service(2), func(p *sim.Process) {
		for i := 0; i < calls && p.Context().Err() == nil; i++ {
			ctx, cancel := context.WithTimeout(p.Context(), time.Second)
			sim.Call(ctx, p, "A", "Put", func(time.Time) (int, error) { return i, nil })
			cancel()
			p.Reached("sent")
		}
	}, simtest.Control(false))
}

// TestSemaphore has a lease for each holder, and half as many clients again.
func TestSemaphore(t *testing.T) {
	holders := size(t)
	simtest.Check(t, service(holders*3/2).Length(length), func(p *sim.Process) {
		rdb := simredis.Client(p, "A")
		for p.Context().Err() == nil {
			ctx, cancel := context.WithTimeout(p.Context(), ttl*8/10)
			if rdb.SetNX(ctx, fmt.Sprint("slot:", p.Rand("slot", int64(holders))), p.Name(), ttl).Val() && ctx.Err() == nil {
				leave := p.CriticalUpTo("gateway", holders)
				<-ctx.Done()
				leave()
			}
			<-ctx.Done()
			cancel()
		}
	}, simtest.LockKeys("slot:*"))
}

// TestOpenSections fills a large pool. Then each new holder replaces the oldest, so that the pool stays full.
func TestOpenSections(t *testing.T) {
	slots := size(t)
	scenarios := simtest.Scenarios(service(2).Calm())
	rapid.Check(t, func(rt *rapid.T) {
		simtest.Run(t, rt, scenarios.Draw(rt, "scenario"), func(p *sim.Process) {
			var leaves []func()
			for i := range slots {
				if i >= slots/2 {
					leaves[i-slots/2]()
				}
				leaves = append(leaves, p.CriticalUpTo("pool", slots))
				p.Sleep(time.Millisecond)
			}
			for _, leave := range leaves[slots/2:] {
				leave()
			}
		})
	})
}

func TestSteps(t *testing.T) {
	simtest.Check(t, service(size(t)).Step(200*time.Millisecond), leases(1), simtest.LockKeys("lock:*"))
}

// TestCalendar has jobs at 02:00, 03:00 and so on.
func TestCalendar(t *testing.T) {
	jobs := size(t)
	simtest.Check(t, service(2), func(p *sim.Process) {
		rdb := simredis.Client(p, "A")
		var running sync.WaitGroup
		for job := range jobs {
			running.Go(func() {
				const day = 24 * time.Hour
				hour := time.Duration(2+job) * time.Hour
				for p.Context().Err() == nil {
					next := time.Now().Add(-hour).Truncate(day).Add(day + hour)
					select {
					case <-p.Context().Done():
					case <-time.After(time.Until(next)):
						rdb.Incr(p.Context(), fmt.Sprint("job:", job))
						p.Reached("job")
					}
				}
			})
		}
		running.Wait()
	}, simtest.Control(false))
}

func TestSimlock(t *testing.T) {
	simlock.Test(t, simlock.Lock{
		Servers: size(t), TTL: ttl, Drift: 100 * clock.PPM, AutoRenews: true,
		Open: func(p *sim.Process, ttl time.Duration) (simlock.Client, error) {
			lock := p.Lock()
			return simlock.Client{Do: func(ctx context.Context, work func(context.Context)) error {
				return redlock.Do(ctx, lock, "job", ttl, func(held context.Context, _ redlock.Token) error {
					work(held)
					return nil
				})
			}}, nil
		},
	})
}
