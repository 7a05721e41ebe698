package simtest_test

import (
	"context"
	"errors"
	"net"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit/machines"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/report"
	"driftlock/sim/scenario"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
	"driftlock/sim/tune"
	"driftlock/sim/tune/grid"

	"github.com/redis/go-redis/v9"
)

// ownRedlock makes its lock as production code does, and passes it to work.
func ownRedlock(p *sim.Process, work func(redlock.Locker), opts ...redlock.Option) {
	var locks []*redlock.Lock
	for _, name := range p.Nodes() {
		client := redis.NewClient(&redis.Options{Addr: name + ":6379"})
		defer client.Close()
		locks = append(locks, redlock.NewLock(client))
	}
	lock := redlock.NewDistributedLock(locks, opts...)
	defer lock.Close()
	work(lock)
}

func shipsUnder(p *sim.Process) func(redlock.Locker) {
	return func(lock redlock.Locker) {
		redlock.Do(p.Context(), lock, "k", 5*time.Second, func(ctx context.Context, _ redlock.Token) error {
			clockSleep(p, ctx, time.Duration(p.Rand("work", 8))*time.Second)
			return book(p, ctx)
		})
	}
}

func TestOwnRedlockOnMachines(t *testing.T) {
	machines.Need(t)
	correct := func(p *sim.Process) { ownRedlock(p, shipsUnder(p)) }
	s, o := searchedIn(t, sim.Service().Nodes(1, 3), correct, scenarioCount(30, 2000))
	if o != nil {
		d, reported := reportOf(t, s, o)
		t.Fatalf("%s\n%s", reported, d.Scenario.GoString())
	}
	if err := errors.Join(s.Control(), s.Coverage.Err("")); err != nil {
		t.Error(err)
	}

	s, o = searchedIn(t, sim.Service(), func(p *sim.Process) {
		ownRedlock(p, func(lock redlock.Locker) {
			if _, err := lock.Acquire(p.Context(), "k", 5*time.Second); err == nil {
				p.Sleep(7 * time.Second)
				book(p, p.Context())
			}
		})
	}, 0)
	_, reported := reportOf(t, s, o)
	mustMatch(t, reported, `^stale-write .* never renewed`)

	witnessed := func(p *sim.Process) { ownRedlock(p, func(l redlock.Locker) { shipsUnder(p)(p.Witness(l)) }) }
	for name, c := range map[string]struct {
		work   sim.Workload
		sc     scenario.Scenario
		leases int
	}{
		"witnessed by the test": {witnessed, serviceWith(), 2},
		"outside of Service":    {correct, scenario.Plain(2, 1), 2},
	} {
		if o := newJudge(t, c.work).Try(c.sc, judge.How{}); o.Failed() || len(o.Verdict.Leases) != c.leases {
			t.Errorf("%s: %d leases\n%s", name, len(o.Verdict.Leases), report.Of(o, "", nil))
		}
	}
}

func TestSweepOfOwnRedlockOnMachines(t *testing.T) {
	machines.Need(t)
	g, err := tune.Experiment{
		Axes: []tune.Dimension{
			tune.Factors(0.001, 0.01), tune.Drifts(2000 * clock.PPM), tune.TTLs(5 * time.Second), tune.Servers(1),
			tune.Pauses(5 * time.Second),
		},
		Runs: 30, Options: []sim.Option{simtest.InBubble(t)},
		Workload: func(p *sim.Process, s tune.Setting) {
			ownRedlock(p, shipsUnder(p), redlock.WithClockDriftFactor(s.Factor()))
		},
	}.Run(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	unsafe, safe := g.Cell(0), g.Cell(1)
	measured := safe.Usable > 0.9 && safe.AcquireP99 > 0 && safe.WorstMargin != nil && safe.Formula != nil
	if unsafe.Status != grid.Violated || safe.Status != grid.Held || !measured {
		t.Error(g)
	}
}

// go-redis makes its deadlines from Unix times.
func TestDeadlineComesDuringAFreezeOnMachines(t *testing.T) {
	machines.Need(t)
	sc := scenario.Plain(1, 1)
	sc.Faults = []scenario.Fault{{Kind: fault.Freeze, On: "c1", For: seconds(30)}}
	mustPass(t, sc, func(p *sim.Process) {
		conn, err := net.Dial("tcp", "A:6379")
		if err != nil {
			p.Fatalf("%v", err)
		}
		defer conn.Close()
		conn.SetReadDeadline(time.Now().Round(0).Add(time.Second))
		if _, err := conn.Read(make([]byte, 1)); p.TrueTime() > 2*time.Second {
			p.Fatalf("%v came at %v", err, p.TrueTime())
		}
	})
}

func TestOneKeyInTwoDatabasesOnMachines(t *testing.T) {
	machines.Need(t)
	mustPass(t, serviceWith(), func(p *sim.Process) {
		for db := range 2 {
			client := redis.NewClient(&redis.Options{Addr: "A:6379", DB: db})
			defer client.Close()
			lock := redlock.NewLock(client)
			defer lock.Close()
			redlock.Do(p.Context(), lock, "k", bookTTL, func(ctx context.Context, _ redlock.Token) error {
				return clockSleep(p, ctx, time.Second)
			})
		}
	})
}

// slowToReturn is a lock whose Extend returns a second after it has succeeded.
type slowToReturn struct {
	redlock.Locker
	p *sim.Process
}

func (l slowToReturn) Extend(ctx context.Context, key string, t redlock.Token, ttl time.Duration) error {
	defer l.p.Sleep(time.Second)
	return l.Locker.Extend(ctx, key, t, ttl)
}

func TestExtendThatReturnsAfterTheRelease(t *testing.T) {
	mustPass(t, scenario.Plain(1, 1), func(p *sim.Process) {
		inner := redlock.NewLock(simredis.Client(p, "A"), redlock.WithClock(p.Clock()))
		defer inner.Close()
		lock := p.Witness(slowToReturn{inner, p})
		token, _ := lock.Acquire(p.Context(), "k", bookTTL)
		go lock.Extend(p.Context(), "k", token, bookTTL)
		p.Sleep(time.Second / 2)
		lock.Release(p.Context(), "k", token)
		p.Sleep(time.Second)
	})
}
