package driftlock_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest"

	"github.com/alicebob/miniredis/v2"
	"github.com/jonboulle/clockwork"
	"github.com/redis/go-redis/v9"
	"pgregory.net/rapid"
)

// A lock is trusted for a little less than its TTL, because clocks drift. The drift factor says
// how much less. Each test here searches for a scenario that disproves this, and rapid shrinks its clocks and
// latencies if there is one. To search longer, add -rapid.checks=100000.

// TestNoScenarioBreaksTheDriftFactor: if clocks drift no more than the factor allows for, two
// clients never hold the lock at once, however messages are delayed or lost.
func TestNoScenarioBreaksTheDriftFactor(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		factor := rapid.SampledFrom([]string{"0.01", "0.001", "0.2"}).Draw(rt, "drift factor")
		sc := simtest.Scenarios(sim.DriftCovered().Factor(factor)).Draw(rt, "scenario")
		simtest.Run(t, rt, sc, nil)
	})
}

// TestDefaultFactorCoversHalfAPercent: with the factor 0.01, a holder may use all of its validity while each
// clock is within 0.5 % of true time. Raise the bound to see a violation shrunk and explained.
func TestDefaultFactorCoversHalfAPercent(t *testing.T) {
	rates := simtest.Rates(5000 * clock.PPM)
	rapid.Check(t, func(rt *rapid.T) {
		sc := scenario.Plain(2, 1) // two clients, one server
		sc.Clients[0].Clock.Rate = rates.Draw(rt, "clock of c1")
		sc.Nodes[0].Clock.Rate = rates.Draw(rt, "clock of the server")
		sc.Network = simtest.Networks(5*time.Millisecond, 0.05).Draw(rt, "network")
		sc.Faults = simtest.Faults(sc, "pause", "death").Draw(rt, "faults")
		ttl := time.Duration(rapid.IntRange(1, 30).Draw(rt, "TTL in seconds")) * time.Second

		simtest.Run(t, rt, sc, func(p *sim.Process) {
			if token, err := p.Lock().TryAcquire(p.Context(), "k", ttl); err == nil {
				p.Sleep(token.Remaining())
			}
		})
	})
}

// TestMoreDriftBreaksIt: if clocks may drift by up to 20 % more than the factor allows for, the same
// generator soon draws a lock that is trusted for too long.
func TestMoreDriftBreaksIt(t *testing.T) {
	for seed := range 100 {
		verdict, err := sim.Test(simtest.Scenarios(sim.DriftWide()).Example(seed))
		if err != nil {
			t.Fatal(err)
		}
		if !verdict.OK() {
			return
		}
	}
	t.Fatal("no violation in 100 scenarios")
}

// The next tests take the rest of the lock in turn: extend, watch, fencing, backfill and waiting. Clocks drift as far
// as the default factor covers. Each run is also judged by the invariants of docs/reference/rules.md.

const (
	ttl = 2 * time.Second
	ms  = time.Millisecond
)

var (
	// faulty has every fault that the lock must withstand: pauses, crashes, partitions, late and lost messages.
	faulty = simtest.Scenarios(sim.Tame().ForWorkload().TTL(ttl).DefaultRetry())

	// healthy has two clients, three servers and a fast network. Tests add faults of their own.
	healthy = simtest.Scenarios(sim.DriftCovered().ForWorkload().TTL(ttl).DefaultRetry().Clients(2, 2).Nodes(3, 3).
		Latency(ms/10, ms).Loss(0).Without("cut").Timeouts(100*ms, 100*ms).Length(10 * ttl))
)

// upTo draws a duration from the run's seed.
func upTo(p *sim.Process, most time.Duration) time.Duration {
	return time.Duration(p.Rand("duration", int64(most)))
}

// TestExtend: whenever a holder extends, and for whichever TTL, it trusts the lock no longer than a quorum keeps
// it. The deadline never moves back, and a lock that has expired or was released stays so.
func TestExtend(t *testing.T) {
	testkit.Slow(t)
	rapid.Check(t, func(rt *rapid.T) {
		simtest.Run(t, rt, faulty.Draw(rt, "scenario"), func(p *sim.Process) {
			lock := p.Lock()
			for range 4 {
				token, err := lock.Acquire(p.Context(), "k", ttl)
				for ; err == nil && p.Rand("extends", 4) > 0; p.Sleep(upTo(p, ttl)) {
					valid, deadline := token.Valid(), token.ValidUntil()
					extended := lock.TryExtend(p.Context(), "k", token, ttl>>p.Rand("halvings", 3)) == nil
					if extended && (!valid || token.ValidUntil().Before(deadline)) {
						p.Fatalf("an extend moved the deadline from %v to %v", deadline, token.ValidUntil())
					}
				}
				if p.Rand("releases", 2) == 0 {
					p.Sleep(token.Remaining()) // it uses all of its validity
				} else if lock.Release(p.Context(), "k", token); token.Valid() {
					p.Fatalf("the token is valid after its release")
				}
			}
		})
	})
}

// TestWorkEndsWithItsLock: the context of Do ends by the deadline, however renewals fare, and Do reports the loss.
// A holder that writes all the same is fenced off, because each grant has a higher token.
func TestWorkEndsWithItsLock(t *testing.T) {
	testkit.Slow(t)
	rapid.Check(t, func(rt *rapid.T) {
		simtest.Run(t, rt, faulty.Draw(rt, "scenario"), func(p *sim.Process) {
			lock := p.Lock(redlock.WithFencing())
			for range 4 {
				lost := false
				err := redlock.Do(p.Context(), lock, "k", ttl, func(ctx context.Context, token redlock.Token) error {
					for range p.Rand("steps", 6) {
						clock.Sleep(ctx, p.Clock(), token.Remaining())
						if lost = !token.Valid(); lost && clock.Sleep(ctx, p.Clock(), ms) == nil {
							p.Fatalf("the context has outlived the lock")
						}
					}
					fence, _ := token.Fence()
					p.Resource("store").WriteFenced(p.Context(), fence)
					return nil
				})
				if lost && !errors.Is(err, redlock.ErrLockLost) {
					p.Fatalf("the lock was lost, and Do returned %v", err)
				}
			}
		})
	})
}

// bareQuorum draws a scenario in which A and B grant the lock to c1, because c2 has C for the first 100 ms.
// Then c1 works for three TTLs, and check gets what Do returned.
func bareQuorum(rt *rapid.T, check func(p *sim.Process, err error)) (sim.Scenario, sim.Workload) {
	sc := healthy.Draw(rt, "scenario")
	sc.Network.Cuts = []network.Cut{{From: []string{"c2"}, To: []string{"A", "B"}}}
	return sc, func(p *sim.Process) {
		if p.Client() == "c2" {
			p.Lock().TryAcquire(p.Context(), "k", ttl)
			return
		}
		p.Sleep(10 * ms)
		check(p, redlock.Do(p.Context(), p.Lock(), "k", ttl, func(ctx context.Context, _ redlock.Token) error {
			return clock.Sleep(ctx, p.Clock(), 3*ttl)
		}))
	}
}

// between draws a true time, in whole milliseconds.
func between(rt *rapid.T, label string, low, high time.Duration) clock.Duration {
	return clock.Duration(rapid.Int64Range(low.Milliseconds(), high.Milliseconds()).Draw(rt, label+" in ms") * int64(ms))
}

// TestWatchKeepsTheLock: a watch takes the server that its grant missed, and renews until the deadline. So the lock
// survives the crash of any one server, and an outage of all that lasts a third of the TTL.
func TestWatchKeepsTheLock(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		sc, work := bareQuorum(rt, func(p *sim.Process, err error) {
			if err != nil {
				p.Fatalf("%v", err)
			}
		})
		servers := []string{"A", "B", "C"}
		sc.Faults = []scenario.Fault{{
			Kind: "crash", On: rapid.SampledFrom(servers).Draw(rt, "server"), At: between(rt, "crash", ttl/4, 2*ttl),
		}}
		sc.Network.Cuts = append(sc.Network.Cuts, network.Cut{
			From: []string{"c1"}, To: servers, At: between(rt, "outage", ttl/4, 2*ttl), For: clock.Duration(ttl / 3),
		})
		simtest.Run(t, rt, sc, work)
	})
}

// TestBackfillHidesNoLoss: if B forgets the key before c1 has C, a rival could have had B and C. So c1 must learn
// of the loss, and before its deadline. No lock is safe on such a server, so only this check judges the run.
func TestBackfillHidesNoLoss(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		var result error
		sc, work := bareQuorum(rt, func(_ *sim.Process, err error) { result = err })
		sc.Faults = []scenario.Fault{{Kind: "evict", On: "B", Key: "k", At: between(rt, "eviction", 20*ms, 90*ms)}}
		if _, err := sim.Run(sc, sim.Do(work)); err != nil || !errors.Is(result, redlock.ErrLockNotHeld) {
			rt.Fatalf("Do returned %v; the run's error: %v", result, err)
		}
	})
}

// TestWaitersTakeTurns: the calls of one process get the lock in the order in which they came. Each is woken by
// the release before it, also by that of another process, and does not wait for the end of its backoff.
func TestWaitersTakeTurns(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		waiters := rapid.IntRange(1, 4).Draw(rt, "waiters")
		simtest.Run(t, rt, healthy.Draw(rt, "scenario"), func(p *sim.Process) {
			ends := p.Shared("ends of turns", func() any { return new([]time.Duration) }).(*[]time.Duration)
			lock := p.Lock()
			take := func(turn int) {
				err := redlock.Do(p.Context(), lock, "k", ttl, func(context.Context, redlock.Token) error {
					if len(*ends) != turn || turn > 0 && p.TrueTime() > slices.Max(*ends)+10*ms {
						p.Fatalf("turn %d begins at %v, and those before it ended at %v", turn, p.TrueTime(), *ends)
					}
					p.Sleep(ttl / 2)
					*ends = append(*ends, p.TrueTime())
					return nil
				})
				if err != nil {
					p.Fatalf("turn %d: %v", turn, err)
				}
			}
			if p.Client() == "c1" {
				take(0)
				return
			}
			var all sync.WaitGroup
			for i := range waiters {
				p.Sleep(50 * ms)
				all.Go(func() { take(i + 1) })
			}
			all.Wait()
		})
	})
}

// keySets draws the keys of so many callers. They overlap, come in any order, and may repeat.
func keySets(rt *rapid.T, callers int) [][]string {
	keys := rapid.SliceOfN(rapid.SampledFrom([]string{"a", "b", "c", "d", "e", "f"}), 1, 5)
	return rapid.SliceOfN(keys, callers, callers).Draw(rt, "keys")
}

// A ledger is a Locker for one caller. It notes the keys that the caller has got and not released, and fails the run if
// the caller waits for a key while it has a larger one.
type ledger struct {
	redlock.Locker
	p    *sim.Process
	held sync.Map
}

func (l *ledger) keys() (keys []string) {
	for key := range l.held.Range {
		keys = append(keys, key.(string))
	}
	slices.Sort(keys)
	return keys
}

func (l *ledger) Acquire(ctx context.Context, key string, ttl time.Duration) (redlock.Token, error) {
	if held := l.keys(); len(held) > 0 && slices.Max(held) >= key {
		l.p.Fatalf("it waits for %s while it holds %v", key, held)
	}
	token, err := l.Locker.Acquire(ctx, key, ttl)
	if err == nil {
		l.held.Store(key, token)
	}
	return token, err
}

func (l *ledger) TryAcquire(ctx context.Context, key string, ttl time.Duration) (redlock.Token, error) {
	token, err := l.Locker.TryAcquire(ctx, key, ttl)
	if err == nil {
		l.held.Store(key, token)
	}
	return token, err
}

func (l *ledger) Release(ctx context.Context, key string, token redlock.Token) error {
	l.held.CompareAndDelete(key, token)
	return l.Locker.Release(ctx, key, token)
}

// TestDoAllFinishes: each of eight callers with overlapping keys gets them all, and loses none, although many wait for
// longer than a TTL.
func TestDoAllFinishes(t *testing.T) {
	testkit.Slow(t)
	rapid.Check(t, func(rt *rapid.T) {
		sets := keySets(rt, 8)
		setsOf := map[string][][]string{"c1": sets[:4], "c2": sets[4:]}
		simtest.Run(t, rt, healthy.Draw(rt, "scenario"), func(p *sim.Process) {
			for _, keys := range setsOf[p.Client()] {
				p.Go(func(p *sim.Process) {
					ctx, cancel := clock.WithTimeout(p.Context(), p.Clock(), 5*ttl)
					defer cancel()
					lock := &ledger{Locker: p.Lock(), p: p}
					err := redlock.DoAll(ctx, lock, keys, ttl, func(ctx context.Context, tokens map[string]redlock.Token) error {
						for _, key := range keys {
							if granted, _ := lock.held.Load(key); granted != tokens[key] || !tokens[key].Valid() {
								p.Fatalf("the work has no valid token for %s", key)
							}
						}
						return clock.Sleep(ctx, p.Clock(), ttl/4)
					})
					if err != nil || len(lock.keys()) > 0 {
						p.Fatalf("DoAll of %v returned %v, and still holds %v", keys, err, lock.keys())
					}
				})
			}
		})
	})
}

// TestDoAllUnderFaults: the loss of any key ends the context, and DoAll reports it. However a call ends, it has released
// every key that it got.
func TestDoAllUnderFaults(t *testing.T) {
	testkit.Slow(t)
	rapid.Check(t, func(rt *rapid.T) {
		sets := keySets(rt, 2)
		simtest.Run(t, rt, faulty.Draw(rt, "scenario"), func(p *sim.Process) {
			lock := &ledger{Locker: p.Lock(), p: p}
			for range 2 {
				keys, lost := sets[p.Rand("keys", 2)], false
				ctx, cancel := clock.WithTimeout(p.Context(), p.Clock(), upTo(p, 6*ttl))
				err := redlock.DoAll(ctx, lock, keys, ttl, func(ctx context.Context, tokens map[string]redlock.Token) error {
					token := tokens[keys[0]] // they are in any order
					clock.Sleep(ctx, p.Clock(), token.Remaining())
					if lost = !token.Valid(); lost && clock.Sleep(ctx, p.Clock(), ms) == nil {
						p.Fatalf("the context has outlived the lock on %s", keys[0])
					}
					return nil
				})
				cancel()
				if lost && !errors.Is(err, redlock.ErrLockLost) {
					p.Fatalf("%s was lost, and DoAll returned %v", keys[0], err)
				}
				if len(lock.keys()) > 0 {
					p.Fatalf("DoAll returned %v, and still holds %v", err, lock.keys())
				}
			}
		})
	})
}

// TestDoAllWithoutGoroutines: DoAll blocks only through its clock, so it also runs outside of a bubble.
func TestDoAllWithoutGoroutines(t *testing.T) {
	jobs := 0
	for seed := range 20 {
		verdict, err := sim.Test(faulty.Example(seed), sim.Do(func(p *sim.Process) {
			redlock.DoAll(p.Context(), p.Lock(), []string{"a", "b", "c"}, ttl, func(ctx context.Context, _ map[string]redlock.Token) error {
				jobs++
				return clock.Sleep(ctx, p.Clock(), ttl)
			})
		}))
		if err != nil || !verdict.OK() {
			t.Fatalf("seed %d: %v, %v", seed, verdict, err)
		}
	}
	if jobs == 0 {
		t.Error("no job has run")
	}
}

// The next tests use one token through several locks or goroutines, which the simulator's clients can't. Their servers hold one key,
// have exact clocks, and run in a synctest bubble.

type server struct {
	sync.Mutex
	name        string
	owner       string
	expires     time.Time
	there, back time.Duration // how long a request and its answer take
	down        bool
}

func (s *server) Name() string { return s.name }
func (s *server) set(f func()) { s.Lock(); defer s.Unlock(); f() }

func (s *server) Do(reqs []*redlock.Request, replies []redlock.Reply) {
	var there, back time.Duration
	s.set(func() { there, back = s.there, s.back })
	time.Sleep(there)
	defer time.Sleep(back)
	s.Lock()
	defer s.Unlock()
	for i, r := range reqs {
		held, expires := time.Now().Before(s.expires), time.Now().Add(r.TTL)
		switch replies[i].Status = redlock.Done; {
		case s.down:
			replies[i] = redlock.Reply{Err: redlock.ErrUnsent}
		case held && s.owner != r.Owner:
			replies[i].Status = redlock.Others
		case !held && r.Op != redlock.OpAcquire:
			replies[i].Status = redlock.Gone
		case r.Op == redlock.OpRelease:
			s.expires = time.Time{}
		case expires.After(s.expires):
			s.owner, s.expires = r.Owner, expires
		}
	}
}

// keeping counts the servers that keep the key of token until that time.
func keeping(servers []*server, token redlock.Token, until time.Time) (n int) {
	for _, s := range servers {
		s.set(func() {
			if s.owner == token.String() && !s.expires.Before(until) {
				n++
			}
		})
	}
	return n
}

func lockOver(t *rapid.T, servers []*server) *redlock.DistributedLock {
	var nodes []redlock.Node
	for _, s := range servers {
		nodes = append(nodes, s)
	}
	lock, err := redlock.New(nodes)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { lock.Close(); time.Sleep(time.Minute) }) // requests may be in flight
	return lock
}

func rotated(t *rapid.T, servers []*server) []*server {
	first := rapid.IntRange(0, len(servers)-1).Draw(t, "first server")
	return slices.Concat(servers[first:], servers[:first])
}

// grant draws servers, and acquires the lock. A rival has the last servers, up to a minority, for a moment.
func grant(t *rapid.T, rivals func(minority int) int) (servers []*server, _ redlock.Locker, _ redlock.Token) {
	for i := range rapid.SampledFrom([]int{3, 3, 5}).Draw(t, "servers") {
		servers = append(servers, &server{name: fmt.Sprint(i)})
	}
	for _, s := range servers[len(servers)-rivals(len(servers)/2):] {
		s.owner, s.expires = "a rival", time.Now().Add(ms)
	}
	lock := lockOver(t, servers)
	token, err := lock.TryAcquire(t.Context(), "k", ttl)
	if err != nil {
		t.Fatal(err)
	}
	synctest.Wait()
	return servers, lock, token
}

// TestRenewalAndHandOverAreSafe: a token is extended and watched through any lock over any of its servers, while those
// are slow, fail or forget the key. Then
//
//   - a quorum keeps the key until the deadline, and the lock is not given up before that, unless a server has forgotten it,
//   - if so many have that a rival could have had the lock, no renewal that begins later succeeds,
//   - a lock that has ended stays so, and no context of a watch outlives it.
func TestRenewalAndHandOverAreSafe(t *testing.T) {
	property := func(t *rapid.T) {
		servers, granting, token := grant(t, func(most int) int { return most - rapid.IntRange(0, 3).Draw(t, "no rival")/3 })
		if rapid.IntRange(0, 6).Draw(t, "parsed") == 5 {
			token, _ = redlock.ParseToken(token.String())
			granting.TryExtend(t.Context(), "k", token, ttl)
		}
		quorum := len(servers)/2 + 1
		locks := []redlock.Locker{granting, lockOver(t, rotated(t, servers)[rapid.IntRange(0, quorum).Draw(t, "left out"):])}
		anyTTL, anyDelay := rapid.SampledFrom([]time.Duration{ttl, ttl / 4, 2 * ttl}), rapid.SampledFrom([]time.Duration{0, ttl / 8, ttl / 3})
		forgets, deadline := rapid.Bool().Draw(t, "servers forget"), token.ValidUntil()
		var watches []context.Context
		var exposed time.Time // when a rival could first have had the lock
		var longest time.Duration
		var lapsed bool // the key has expired on a server. Another lock may take that for a loss, if it was on probation
		for range 12 {
			lock, length := locks[rapid.IntRange(0, 1).Draw(t, "lock")], anyTTL.Draw(t, "TTL")
			some := servers[:rapid.IntRange(1, len(servers)).Draw(t, "servers up to")]
			s := some[len(some)-1]
			switch step := rapid.SampledFrom([]string{"watch", "extend", "slow", "down", "forget"}).Draw(t, "step"); step {
			case "watch":
				held, _ := redlock.Watch(t.Context(), lock, "k", token, length)
				watches, longest = append(watches, held), max(longest, length)
			case "extend":
				go lock.Extend(t.Context(), "k", token, length)
				longest = max(longest, length)
			case "slow":
				there, back := anyDelay.Draw(t, "there"), anyDelay.Draw(t, "back")
				for _, s := range some {
					s.set(func() { s.there, s.back = there, back })
				}
			default:
				s.set(func() {
					if step == "down" {
						s.down = !s.down
					} else if forgets {
						s.expires = time.Time{}
					}
				})
			}
			for range rapid.SampledFrom([]int{1, 2, 8}).Draw(t, "ticks") {
				synctest.Wait()
				if !token.Valid() {
					if slices.ContainsFunc(watches, func(held context.Context) bool { return held.Err() == nil }) {
						t.Fatalf("a context has outlived the lock")
					}
					if !forgets && !lapsed && time.Now().Before(deadline) {
						t.Fatalf("the lock was given up %v early", time.Until(deadline))
					}
					if time.Sleep(ttl / 3); token.Valid() {
						t.Fatalf("a late answer has revived the lock")
					}
					return
				}
				deadline = token.ValidUntil()
				if n := keeping(servers, token, deadline); !forgets && n < quorum {
					t.Fatalf("only %d servers keep the key until the deadline", n)
				}
				if exposed.IsZero() && keeping(servers, token, time.Now()) < quorum {
					exposed = time.Now()
				}
				if !exposed.IsZero() && deadline.After(exposed.Add(max(longest, ttl))) {
					t.Fatalf("a renewal hides that a rival could have had the lock")
				}
				lapsed = lapsed || keeping(servers, token, time.Now().Add(ttl/15)) < keeping(servers, token, time.Time{})
				time.Sleep(ttl / 16)
			}
		}
	}
	rapid.Check(t, func(t *rapid.T) {
		for range 5 { // a run is cheap, and most bugs need several steps in the right order
			rapid.SyncTest(t, property)
		}
	})
}

// TestRenewalAndHandOverKeepTheLock: a lock that a quorum has granted is kept by Watch or Extend, also through another
// lock or as a parsed token. That holds if all answers come after the node timeout, and through an outage that ends just
// before the deadline. After an outage, Extend returns with a whole TTL.
func TestRenewalAndHandOverKeepTheLock(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		rapid.SyncTest(t, func(t *rapid.T) {
			servers, lock, token := grant(t, func(int) int { return 0 })
			switch rapid.SampledFrom([]string{"same lock", "bare quorum", "parsed"}).Draw(t, "hand-over") {
			case "bare quorum":
				lock = lockOver(t, servers[len(servers)/2:])
			case "parsed":
				lock = lockOver(t, rotated(t, servers))
				token, _ = redlock.ParseToken(token.String())
				if token.Valid() || lock.TryExtend(t.Context(), "k", token, ttl) != nil || !token.Valid() {
					t.Fatalf("a parsed token must be valid from its first extend on")
				}
			}
			delay := rapid.SampledFrom([]time.Duration{0, ttl / 10, ttl / 8}).Draw(t, "delay")
			for i, s := range servers[1:] { // without a delay, they are down until just before the deadline
				s.set(func() { s.back, s.down = delay, delay == 0 })
				time.AfterFunc(token.Remaining()-time.Duration(20+i)*ms, func() { s.set(func() { s.down = false }) })
			}
			watched := rapid.Bool().Draw(t, "watched")
			if watched {
				redlock.Watch(t.Context(), lock, "k", token, ttl)
			}
			for range 6 {
				var err error
				if time.Sleep(ttl / 3); !watched {
					err = lock.Extend(t.Context(), "k", token, ttl)
				}
				if left := token.Remaining(); err != nil || left == 0 || !watched && delay == 0 && left < ttl*9/10 {
					t.Fatalf("the lock has %v left; error: %v", left, err)
				}
			}
		})
	})
}

// nearDeadline draws a time shortly before or after the deadline of token, or long before it.
func nearDeadline(t *rapid.T, token redlock.Token) time.Duration {
	early := rapid.OneOf(rapid.IntRange(-30, 120), rapid.Just(1000)).Draw(t, "ms before the deadline")
	return token.Remaining() - time.Duration(early)*ms
}

// slowDown draws how long the servers take, below the node timeout.
func slowDown(t *rapid.T, servers []*server) (there, back time.Duration) {
	there = time.Duration(rapid.IntRange(1, 90).Draw(t, "ms there")) * ms
	back = time.Duration(rapid.IntRange(0, 9).Draw(t, "ms back")) * ms
	for _, s := range servers {
		s.set(func() { s.there, s.back, s.down = there, back, false })
	}
	return there, back
}

// TestReleaseReportsOnlyEarlierLoss: ErrLockLost means that the lock was lost before the call, however late the
// release arrives. And a loss that is certain is reported.
func TestReleaseReportsOnlyEarlierLoss(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		rapid.SyncTest(t, func(t *rapid.T) {
			servers, lock, token := grant(t, func(most int) int { return rapid.IntRange(0, most).Draw(t, "rivals") })
			quorum := len(servers)/2 + 1
			time.Sleep(nearDeadline(t, token))
			for _, s := range servers[:rapid.SampledFrom([]int{0, 0, 1, quorum}).Draw(t, "servers that forget")] {
				s.set(func() { s.expires = time.Time{} })
			}
			there, back := slowDown(t, servers)

			var want error
			switch left := token.Remaining(); {
			case left == 0:
				want = redlock.ErrLockExpired
			case keeping(servers, token, time.Now().Add(there+1)) >= quorum:
			case there+back < left:
				want = redlock.ErrLockNotHeld
			default:
				want = redlock.ErrReleaseUnknown
			}
			err := lock.Release(t.Context(), "k", token)
			if !errors.Is(err, want) || errors.Is(err, redlock.ErrLockLost) != errors.Is(want, redlock.ErrLockLost) {
				t.Fatalf("Release returned %v, want %v", err, want)
			}
		})
	})
}

// TestDoReturnsResultOfFinishedJob: a job that ends while its lock is valid gets its own result, even if no renewal has
// succeeded, and the keys expire before the release arrives.
func TestDoReturnsResultOfFinishedJob(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		rapid.SyncTest(t, func(t *rapid.T) {
			servers := []*server{{name: "A"}, {name: "B"}, {name: "C"}}
			result, held := rapid.SampledFrom([]error{nil, errors.New("out of stock")}).Draw(t, "result"), false
			err := redlock.Do(t.Context(), lockOver(t, servers), "k", ttl, func(_ context.Context, token redlock.Token) error {
				synctest.Wait()
				for _, s := range servers {
					s.set(func() { s.down = true })
				}
				time.Sleep(nearDeadline(t, token))
				slowDown(t, servers)
				held = token.Valid()
				return result
			})
			if held && err != result || !held && !errors.Is(err, redlock.ErrLockExpired) {
				t.Fatalf("held to the end: %v; Do returned %v", held, err)
			}
		})
	})
}

// TestTokenWhileReleaseIsInFlight: from the call on, and so before any key is deleted, other goroutines see a lock that
// is over. Nothing that they do revives it, or makes a release report a loss.
func TestTokenWhileReleaseIsInFlight(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		rapid.SyncTest(t, func(t *rapid.T) {
			servers, granting, token := grant(t, func(int) int { return 0 })
			ctx, owner := t.Context(), token.String()
			locks := rapid.SampledFrom([]redlock.Locker{granting, lockOver(t, rotated(t, servers))})
			held, _ := redlock.Watch(ctx, granting, "k", token, ttl)
			there, back := slowDown(t, servers)
			if rapid.Bool().Draw(t, "an extend is in flight") {
				go granting.Extend(ctx, "k", token, 2*ttl)
				time.Sleep(there / 2)
			}
			results, releases := make(chan error, 5), 1
			go func() { results <- granting.Release(ctx, "k", token) }()
			for range 4 {
				synctest.Wait()
				if token.Valid() || token.Remaining() > 0 || !token.ValidUntil().IsZero() || token.String() != owner {
					t.Fatalf("token %q is valid until %v", token, token.ValidUntil())
				}
				err := context.Cause(held)
				switch lock := locks.Draw(t, "lock"); rapid.SampledFrom([]string{"look", "extend", "watch", "release"}).Draw(t, "step") {
				case "extend":
					err = lock.Extend(ctx, "k", token, ttl)
				case "watch":
					again, _ := redlock.Watch(ctx, lock, "k", token, ttl)
					err = context.Cause(again)
				case "release":
					releases++
					go func() { results <- lock.Release(ctx, "k", token) }()
				}
				if !errors.Is(err, redlock.ErrLockNotHeld) {
					t.Fatalf("another goroutine got %v, want ErrLockNotHeld", err)
				}
				time.Sleep((there + back) / 2)
			}
			for range releases {
				if err := <-results; err != nil && (releases == 1 || !errors.Is(err, redlock.ErrReleaseUnknown)) {
					t.Fatalf("one of %d releases returned %v", releases, err)
				}
			}
			if n := keeping(servers, token, time.Now()); n > 0 || token.Valid() {
				t.Fatalf("%d servers still have the key", n)
			}
		})
	})
}

// TestDriftFactorIsTheLimit needs no simulator. A holder's clock runs slow. At the last
// moment at which it still trusts its lock, a rival asks for the same lock. The rival
// gets it only if the clock is slower than the holder's drift factor covers.
func TestDriftFactorIsTheLimit(t *testing.T) {
	var servers []*miniredis.Miniredis
	for range 3 {
		servers = append(servers, miniredis.RunT(t))
	}
	rapid.Check(t, func(t *rapid.T) {
		factor := rapid.Int64Range(0, 30).Draw(t, "drift factor in %")
		slow := rapid.Int64Range(0, 30).Draw(t, "how slow the holder's clock is, in %")
		world := clockwork.NewFakeClock()
		for _, server := range servers {
			server.FlushAll()
		}
		holder := newLock(t, servers, clock.Drifting(world, clock.Ratio(100-slow, 100)), factor)
		token, err := holder.TryAcquire(t.Context(), "k", 10*time.Second)
		if err != nil {
			t.Fatal(err)
		}

		lastMoment := token.Remaining()*100/time.Duration(100-slow) - time.Millisecond
		world.Advance(lastMoment)
		for _, server := range servers {
			server.FastForward(lastMoment)
		}

		_, err = newLock(t, servers, world, 1).TryAcquire(t.Context(), "k", 10*time.Second)
		if twoHolders := token.Valid() && err == nil; twoHolders != (slow > factor) {
			t.Fatalf("two holders: %v; the rival's error: %v", twoHolders, err)
		}
	})
}

// TestScripts runs the Lua scripts, which simulated servers don't need. The holder's clock stands still, so it
// asks whatever the server's clock shows. Its key lives until its last deadline, and then only the rival's counts.
func TestScripts(t *testing.T) {
	testkit.Slow(t)
	server := miniredis.RunT(t)
	rapid.Check(t, func(t *rapid.T) {
		server.FlushAll()
		servers, stopped := []*miniredis.Miniredis{server}, clockwork.NewFakeClock()
		holder := newLock(t, servers, stopped, 1, redlock.WithFencing())
		rival := newLock(t, servers, stopped, 1, redlock.WithFencing())
		seconds := rapid.Map(rapid.IntRange(1, 9), func(n int) time.Duration { return time.Duration(n) * time.Second })
		first, second, later := seconds.Draw(t, "TTL"), seconds.Draw(t, "extend"), seconds.Draw(t, "the rival asks")
		for range rapid.IntRange(0, 5).Draw(t, "earlier grants") {
			token, _ := holder.TryAcquire(t.Context(), "k", first)
			holder.Release(t.Context(), "k", token)
		}
		old, err := holder.TryAcquire(t.Context(), "k", first)
		if err = errors.Join(err, holder.TryExtend(t.Context(), "k", old, second)); err != nil {
			t.Fatal(err)
		}

		server.FastForward(later)
		token, err := rival.TryAcquire(t.Context(), "k", time.Minute)
		if granted := err == nil; granted != (later >= max(first, second)) {
			t.Fatalf("the rival's error: %v", err)
		} else if !granted {
			return
		}
		oldFence, _ := old.Fence()
		fence, _ := token.Fence()
		late := holder.TryExtend(t.Context(), "k", old, time.Hour) // which ends with a release
		if fence <= oldFence || !errors.Is(late, redlock.ErrLockNotHeld) || server.TTL("k") != time.Minute {
			t.Fatalf("fencing tokens %d and %d; a late extend: %v; the key has %v", oldFence, fence, late, server.TTL("k"))
		}
	})
}

func newLock(
	t *rapid.T, servers []*miniredis.Miniredis, c clockwork.Clock, factorPercent int64, opts ...redlock.Option,
) *redlock.DistributedLock {
	var locks []*redlock.Lock
	for _, server := range servers {
		client := redis.NewClient(&redis.Options{Addr: server.Addr()})
		t.Cleanup(func() { client.Close() })
		locks = append(locks, redlock.NewLock(client))
	}
	factor := redlock.WithClockDriftFactor(float64(factorPercent) / 100)
	opts = append(opts, redlock.WithClock(c), factor, redlock.WithClockDriftBuffer(0))
	lock := redlock.NewDistributedLock(locks, opts...)
	t.Cleanup(func() { lock.Close() })
	return lock
}
