package simtest_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"testing"
	"time"

	"driftlock/internal/testkit/machines"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/report"
	"driftlock/sim/scenario"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"

	"github.com/redis/go-redis/v9"
)

// If the verdict misses the grant of a key, it takes each lease to have a margin of 0.
func TestLeaseOfOwnRedlockIsComparedWithItsKey(t *testing.T) {
	machines.Need(t)
	const ttl = 10 * time.Second
	fenced := []redlock.Option{redlock.WithFencing()}
	twoOfThree := serviceWith(scenario.Fault{Kind: fault.ReadOnly, On: "C", For: seconds(30)})
	twoOfThree.Clients, twoOfThree.Nodes = twoOfThree.Clients[:1], scenario.Plain(1, 3).Nodes
	for name, c := range map[string]struct {
		sc      scenario.Scenario
		options []redlock.Option
		rules   []sim.Option
	}{
		"plain":                       {sc: serviceWith()},
		"fenced":                      {sc: serviceWith(), options: fenced},
		"named, two servers of three": {sc: twoOfThree, options: fenced, rules: []sim.Option{simtest.LockKeys("k")}},
	} {
		o := newJudge(t, func(p *sim.Process) {
			ownRedlock(p, func(lock redlock.Locker) {
				_, _ = lock.TryAcquire(p.Context(), "k", ttl) // the verdict has the result
				p.Sleep(2 * ttl)
			}, append(c.options, redlock.WithClockDriftFactor(0.1))...)
		}, c.rules...).Try(c.sc, judge.How{})
		if o.Failed() || len(o.Verdict.Leases) != 1 {
			t.Fatalf("%s: %d leases\n%s", name, len(o.Verdict.Leases), report.Of(o, "", nil))
		}
		lease := o.Verdict.Leases[0]
		margin := time.Duration(lease.ExclusionEnds - lease.TrustEnds)
		if margin.Round(ttl/100) != ttl/10 {
			t.Errorf("%s: the margin is %v, want about %v", name, margin, ttl/10)
		}
	}
}

// A prefixedLock has other keys on the servers than its witness sees.
type prefixedLock struct{ redlock.Locker }

func (l prefixedLock) TryAcquire(ctx context.Context, key string, ttl time.Duration) (redlock.Token, error) {
	return l.Locker.TryAcquire(ctx, "app:"+key, ttl)
}

func (l prefixedLock) Release(ctx context.Context, key string, token redlock.Token) error {
	return l.Locker.Release(ctx, "app:"+key, token)
}

func TestWitnessedFencedLockMayHaveAnyKeyAndServer(t *testing.T) {
	for name, c := range map[string]struct {
		servers   int
		hasPrefix bool
	}{
		"a prefix":            {servers: 1, hasPrefix: true},
		"one server of three": {servers: 3},
	} {
		t.Run(name, func(t *testing.T) {
			mustPass(t, scenario.Plain(2, c.servers), func(p *sim.Process) {
				own := redlock.NewLock(simredis.Client(p, "A"), redlock.WithFencing(), redlock.WithClock(p.Clock()))
				defer own.Close()
				var lock redlock.Locker = own
				if c.hasPrefix {
					lock = prefixedLock{own}
				}
				triesEachSecond(p, p.Witness(lock))
			})
		})
	}
}

// A backfill sends SET NX after the grant. That is no attempt, and no sign that only this server has the key.
func TestBackfillOfFencedLockRaisesNoAlarm(t *testing.T) {
	machines.Need(t)
	sc := serviceWith()
	sc.Clients, sc.Nodes = sc.Clients[:1], scenario.Plain(1, 3).Nodes
	for job := time.Millisecond; job < time.Second; job *= 2 { // one of these ends after a single backfill
		mustPass(t, sc, func(p *sim.Process) {
			ownRedlock(p, func(lock redlock.Locker) { backfillsThenIsRefused(p, lock, job) }, redlock.WithFencing())
		})
	}
}

func backfillsThenIsRefused(p *sim.Process, lock redlock.Locker, job time.Duration) {
	ctx := p.Context()
	simredis.Client(p, "C").Set(ctx, "k", "rival", time.Minute)
	err := redlock.Do(ctx, lock, "k", 10*time.Second, func(ctx context.Context, _ redlock.Token) error {
		return clockSleep(p, ctx, job)
	})
	if err != nil {
		p.Fatalf("%v", err)
	}
	simredis.Client(p, "B").Set(ctx, "k", "rival", time.Minute)
	if _, err := lock.TryAcquire(ctx, "k", time.Second); !errors.Is(err, redlock.ErrLockAlreadyHeld) {
		p.Fatalf("the second attempt has returned %v", err)
	}
}

// inDatabase returns a client of a server's database, which lasts as long as p.
func inDatabase(p *sim.Process, server string, db int) *redis.Client {
	client := redis.NewClient(&redis.Options{Addr: server + ":6379", DB: db})
	context.AfterFunc(p.Context(), func() { client.Close() })
	return client
}

// lockInDatabases returns a lock that uses one database of each server.
func lockInDatabases(p *sim.Process, databases []int, options ...redlock.Option) *redlock.DistributedLock {
	var locks []*redlock.Lock
	for i, db := range databases {
		locks = append(locks, redlock.NewLock(inDatabase(p, p.Nodes()[i], db)))
	}
	return redlock.NewDistributedLock(locks, options...)
}

func TestDataMayHaveTheNameOfAFencedLock(t *testing.T) {
	machines.Need(t)
	mustPass(t, serviceWith(), func(p *sim.Process) {
		data := inDatabase(p, "A", 0)
		data.Get(p.Context(), "k")
		lock := redlock.NewLock(inDatabase(p, "A", 1), redlock.WithFencing())
		defer lock.Close()
		err := redlock.Do(p.Context(), lock, "k", bookTTL, func(ctx context.Context, _ redlock.Token) error {
			return data.Set(ctx, "k", p.TrueTime().String(), time.Minute).Err()
		})
		if err != nil {
			p.Fatalf("%v", err)
		}
	})
}

func TestFencedLocksOfTwoDatabasesMayShareAName(t *testing.T) {
	machines.Need(t)
	mustPassOnThreeServers(t, func(p *sim.Process) {
		var workers sync.WaitGroup
		for db := range 2 {
			lock := lockInDatabases(p, []int{db, db, db}, redlock.WithFencing())
			defer lock.Close()
			workers.Go(func() { triesEachSecond(p, lock) })
		}
		workers.Wait()
	})
}

func TestFencedLockRaisesNoAlarmUnderFaults(t *testing.T) {
	machines.Need(t)
	mustPassOnThreeServers(t, func(p *sim.Process) {
		ownRedlock(p, func(lock redlock.Locker) {
			shipsUnder(p)(lock)
			triesEachSecond(p, lock)
		}, redlock.WithFencing())
	})
}

func TestOwnRedlockMayHaveAnotherDatabaseOnOneServer(t *testing.T) {
	machines.Need(t)
	sc := serviceWith(scenario.Fault{Kind: fault.ReadOnly, On: "B", At: seconds(1), For: seconds(20)})
	sc.Clients, sc.Nodes = sc.Clients[:1], scenario.Plain(1, 3).Nodes
	for _, options := range [][]redlock.Option{nil, {redlock.WithFencing()}} {
		mustPass(t, sc, func(p *sim.Process) {
			lock := lockInDatabases(p, []int{0, 0, 1}, options...)
			defer lock.Close()
			err := redlock.Do(p.Context(), lock, "k", 10*time.Second, func(ctx context.Context, _ redlock.Token) error {
				return clockSleep(p, ctx, 13*time.Second)
			})
			if err != nil {
				p.Fatalf("%v", err)
			}
		})
	}
}

// A prefixHook puts "app:" before the keys of a lock's commands.
type prefixHook struct{}

func (prefixHook) DialHook(next redis.DialHook) redis.DialHook { return next }

func (prefixHook) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		addPrefix(cmd)
		return next(ctx, cmd)
	}
}

func (prefixHook) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return func(ctx context.Context, cmds []redis.Cmder) error {
		for _, cmd := range cmds {
			addPrefix(cmd)
		}
		return next(ctx, cmds)
	}
}

func addPrefix(cmd redis.Cmder) {
	for i, arg := range cmd.Args() {
		if arg == "k" || arg == redlock.FenceKey("k") {
			cmd.Args()[i] = fmt.Sprint("app:", arg)
		}
	}
}

// B is read-only, so the lease rests on the key that C has in another database or under another name.
func TestEachServerShowsItsOwnKeyOfARedlock(t *testing.T) {
	machines.Need(t)
	const ttl = 10 * time.Second
	sc := serviceWith(scenario.Fault{Kind: fault.ReadOnly, On: "B", For: seconds(30)})
	sc.Clients, sc.Nodes = sc.Clients[:1], scenario.Plain(1, 3).Nodes
	for name, c := range map[string]struct{ plain, hasData, hasPrefix, witnessed bool }{
		"database":          {},
		"data first":        {hasData: true},
		"data first, plain": {hasData: true, plain: true},
		"prefix":            {hasPrefix: true},
		"witness":           {hasData: true, witnessed: true},
	} {
		o := newJudge(t, func(p *sim.Process) {
			onC, data := inDatabase(p, "C", 1), inDatabase(p, "C", 0)
			if c.hasPrefix {
				onC.AddHook(prefixHook{})
			}
			if c.hasData {
				data.Set(p.Context(), "k", "data", time.Hour)
			}
			options := []redlock.Option{redlock.WithClockDriftFactor(0.1)}
			if !c.plain {
				options = append(options, redlock.WithFencing())
			}
			own := redlock.NewDistributedLock([]*redlock.Lock{
				redlock.NewLock(inDatabase(p, "A", 0)), redlock.NewLock(inDatabase(p, "B", 0)), redlock.NewLock(onC),
			}, options...)
			defer own.Close()
			var lock redlock.Locker = own
			if c.witnessed {
				lock = p.Witness(own)
			}
			_, _ = lock.TryAcquire(p.Context(), "k", ttl) // the verdict has the result
			data.Del(p.Context(), "k")
			p.Sleep(2 * ttl)
		}).Try(sc, judge.How{})
		if o.Failed() || len(o.Verdict.Leases) != 1 {
			t.Errorf("%s: %d leases\n%s", name, len(o.Verdict.Leases), report.Of(o, "", nil))
		} else if margin := o.Verdict.Leases[0].Margin(); margin.Round(ttl/100) != ttl/10 {
			t.Errorf("%s: the margin is %v, want about %v", name, margin, ttl/10)
		}
	}
}

func TestAnotherClientMayExtendAFencedLock(t *testing.T) {
	machines.Need(t)
	sc := serviceWith()
	sc.Nodes = scenario.Plain(1, 3).Nodes
	sc.Clients[1].Start = seconds(2)
	for _, databases := range [][]int{{0, 0, 0}, {0, 0, 1}, {0, 1, 2}} {
		for _, witnessed := range []string{"none", "c1", "c2"} {
			t.Run(fmt.Sprint(databases, witnessed), func(t *testing.T) {
				mustPass(t, sc, handsOverToken(databases, witnessed))
			})
		}
	}
}

// handsOverToken has c1 acquire a fenced lock and c2 extend it. The client that is named has a witness.
func handsOverToken(databases []int, witnessed string) sim.Workload {
	const ttl = 10 * time.Second
	var token redlock.Token
	return func(p *sim.Process) {
		own := lockInDatabases(p, databases, redlock.WithFencing())
		defer own.Close()
		var lock redlock.Locker = own
		if p.Name() == witnessed {
			lock = p.Witness(own)
		}
		var err error
		if p.Name() == "c1" {
			token, err = lock.TryAcquire(p.Context(), "k", ttl)
		} else if token, err = redlock.ParseToken(token.String()); err == nil {
			err = lock.Extend(p.Context(), "k", token, ttl)
		}
		if err != nil {
			p.Fatalf("%v", err)
		}
		p.Sleep(2 * ttl)
	}
}

func TestWitnessedAndRecognisedLocksMayShareAKey(t *testing.T) {
	machines.Need(t)
	for _, databases := range [][]int{{0, 0, 0}, {0, 1, 2}} {
		t.Run(fmt.Sprint(databases), func(t *testing.T) {
			mustPassOnThreeServers(t, func(p *sim.Process) {
				lock := lockInDatabases(p, databases, redlock.WithFencing())
				defer lock.Close()
				if p.Name() == "c1" {
					triesEachSecond(p, p.Witness(lock))
				} else {
					triesEachSecond(p, lock)
				}
			})
		})
	}
}

func TestOtherLockOfARecognisedKeyNeedsAQuorum(t *testing.T) {
	machines.Need(t)
	sc := serviceWith()
	sc.Nodes = scenario.Plain(1, 3).Nodes
	sc.Clients[1].Start = seconds(10)
	o := newJudge(t, func(p *sim.Process) {
		if p.TrueTime() > time.Second {
			ownRedlock(p, shipsUnder(p))
			return
		}
		trustsOneServer(p)
	}).Try(sc, judge.How{})
	mustMatch(t, report.Of(o, "", nil), `^trusted-too-long`)
}

func TestLockThatFollowsARecognisedRedlockNeedsAQuorum(t *testing.T) {
	machines.Need(t)
	sc := serviceWith()
	sc.Clients, sc.Nodes = sc.Clients[:1], scenario.Plain(1, 3).Nodes
	for name, ttl := range map[string]time.Duration{"granted": time.Second, "refused": time.Millisecond} {
		t.Run(name, func(t *testing.T) {
			o := newJudge(t, func(p *sim.Process) {
				lock := lockInDatabases(p, []int{0, 0, 1}, redlock.WithFencing())
				defer lock.Close()
				if _, err := lock.TryAcquire(p.Context(), "k", ttl); (err == nil) != (name == "granted") {
					p.Fatalf("TryAcquire: %v", err)
				}
				p.Sleep(2 * time.Second)
				trustsOneServer(p)
			}).Try(sc, judge.How{})
			mustMatch(t, report.Of(o, "", nil), `^trusted-too-long`)
		})
	}
}

// trustsOneServer is a fenced lock that asks for no quorum. Its last SET has no NX, so the history has no attempt for its value.
func trustsOneServer(p *sim.Process) {
	client := simredis.Client(p, "A")
	client.SetNX(p.Context(), "k", "reserved", 5*time.Second)
	client.Del(p.Context(), "k")
	client.Set(p.Context(), "k", "mine", 5*time.Second)
	p.Holds("k", p.Clock().Now().Add(time.Second))
	p.Fence("k", math.MaxInt64)
	p.Sleep(2 * time.Second)
}

func triesEachSecond(p *sim.Process, lock redlock.Locker) {
	for n := 0; n < 8 && p.Sleep(time.Second) == nil; n++ {
		if token, err := lock.TryAcquire(p.Context(), "k", 5*time.Second); err == nil {
			p.Sleep(time.Second)
			_ = lock.Release(p.Context(), "k", token) // the key expires anyway
		}
	}
}

func mustPassOnThreeServers(t *testing.T, w sim.Workload) {
	t.Helper()
	n := scenarioCount(30, 300)
	if _, o := searchedUpTo(t, sim.Service().Nodes(3, 3).Durable(), w, n, n); o != nil {
		t.Fatal(report.Of(o, "", nil))
	}
}
