package tests

import (
	"context"
	"crypto/rand"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"

	"github.com/redis/go-redis/v9"
)

// Tests are those that fail with the files in testdata.
var Tests = []testing.InternalTest{
	{Name: "TestBuggyDriftFactor", F: TestBuggyDriftFactor},
	{Name: "TestBuggyLateWrite", F: TestBuggyLateWrite},
	{Name: "TestBuggyLongSection", F: TestBuggyLongSection},
	{Name: "TestBuggyOnMachinesBareDelete", F: TestBuggyOnMachinesBareDelete},
	{Name: "TestBuggyOnMachinesDrift", F: TestBuggyOnMachinesDrift},
	{Name: "TestBuggyOneToken", F: TestBuggyOneToken},
	{Name: "TestBuggyOwnCheck", F: TestBuggyOwnCheck},
	{Name: "TestBuggyShip", F: TestBuggyShip},
	{Name: "TestBuggyUnfenced", F: TestBuggyUnfenced},
}

func TestBuggyShip(t *testing.T) {
	simtest.Check(t, sim.Faulty(), func(p *sim.Process) {
		lock := p.Lock()
		token, err := lock.Acquire(p.Context(), "order-7", 10*time.Second)
		if err != nil {
			return
		}
		defer lock.Release(p.Context(), "order-7", token)
		time.Sleep(12 * time.Second)
		p.Resource("warehouse").Write(p.Context())
	})
}

func TestBuggyDriftFactor(t *testing.T) { simtest.Check(t, sim.DriftWide(), nil) }

func TestBuggyUnfenced(t *testing.T) { simtest.Check(t, sim.Faulty(), bill, simtest.ForCorrectness()) }

func TestBuggyOneToken(t *testing.T) {
	simtest.Check(t, sim.Faulty(), overlapsFenced(func(uint64) uint64 { return 7 }))
}

func TestBuggyLateWrite(t *testing.T) {
	simtest.Check(t, sim.Faulty(), withSetNX(5*time.Second, writesLate), simtest.LockKeys("lock:*"))
}

func TestBuggyLongSection(t *testing.T) {
	simtest.Check(t, sim.Faulty(), withSetNX(5*time.Second, worksTooLong))
}

func TestBuggyOwnCheck(t *testing.T) {
	simtest.Check(t, sim.Faulty(), func(p *sim.Process) {
		under(p, "k", 5*time.Second, func(ctx context.Context, _ redlock.Token) error {
			charge(p, p.Context())
			if ctx.Err() != nil && p.Context().Err() == nil {
				p.Fatalf("charged without the lock")
			}
			return nil
		})
	})
}

func TestBuggyOnMachinesBareDelete(t *testing.T) {
	simtest.RequireMachines(t)
	bareDelete := func(ctx context.Context, c *redis.Client, _ string) { c.Del(ctx, setNXKey) }
	simtest.Check(t, oneServer, textbook(bareDelete), simtest.LockKeys("lock:*"))
}

func TestBuggyOnMachinesDrift(t *testing.T) {
	simtest.RequireMachines(t)
	simtest.Check(t, sim.Drift(20_000*clock.PPM).Nodes(1, 1).Clients(2, 3), func(p *sim.Process) {
		for client := dial(p); p.Context().Err() == nil; time.Sleep(5 * time.Millisecond) {
			asked := time.Now()
			if client.SetNX(p.Context(), "lock", p.Name(), time.Second).Val() {
				defer p.Critical("work")()
				time.Sleep(time.Second - time.Since(asked))
				return
			}
		}
	})
}

const ttl = 10 * time.Second

var oneServer = sim.Faulty().Nodes(1, 1).Clients(2, 3).Without("suspend")

func dial(p *sim.Process) *redis.Client {
	c := redis.NewClient(&redis.Options{Addr: "A:6379"})
	p.Cleanup(func() { c.Close() })
	return c
}

// textbook works twice under a lock of its own, which release gives back.
func textbook(release func(ctx context.Context, c *redis.Client, owner string)) sim.Workload {
	return func(p *sim.Process) {
		c, ctx := dial(p), p.Context()
		for done := 0; done < 2 && ctx.Err() == nil; time.Sleep(time.Second) {
			owner, asked := rand.Text(), time.Now()
			if !c.SetNX(ctx, setNXKey, owner, ttl).Val() {
				continue
			}
			time.Sleep(2 * time.Second)
			if time.Since(asked) < ttl/2 {
				p.Resource("orders").Write(ctx)
			}
			release(ctx, c, owner)
			done++
		}
	}
}

const unlockScript = `if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end return 0`

// A setNX is a lock on one server, as services write it for themselves.
type setNX struct {
	p     *sim.Process
	redis *redis.Client
	ttl   time.Duration
	asked time.Time // for the lock
}

const setNXKey = "lock:orders"

// withSetNX returns a service that works under such a lock.
func withSetNX(ttl time.Duration, work func(l *setNX)) sim.Workload {
	return func(p *sim.Process) {
		l := &setNX{p: p, redis: simredis.Client(p, p.Nodes()[0]), ttl: ttl}
		for range 8 {
			l.asked = p.Clock().Now()
			if l.redis.SetNX(p.Context(), setNXKey, p.Name(), ttl).Val() {
				work(l)
				l.redis.Eval(p.Context(), unlockScript, []string{setNXKey}, p.Name())
				return
			}
			p.Sleep(ttl / 3)
		}
	}
}

func writesLate(l *setNX) {
	time.Sleep(l.ttl * 12 / 5)
	book(l.p, l.p.Context())
}

func worksTooLong(l *setNX) {
	defer l.p.Critical("orders")()
	time.Sleep(2 * l.ttl)
}

// overlapsFenced writes long after its lock has ended, with the fencing token that fence makes of the lock's.
func overlapsFenced(fence func(uint64) uint64) sim.Workload {
	return func(p *sim.Process) {
		token, err := p.Lock(redlock.WithFencing()).Acquire(p.Context(), "k", time.Second)
		for i := 0; i < 3 && err == nil; i++ {
			number, _ := token.Fence()
			err = p.Resource("ledger").WriteFenced(p.Context(), fence(number))
			p.Sleep(2 * time.Second)
		}
	}
}

func charge(p *sim.Process, ctx context.Context) error {
	p.Sleep(time.Duration(1+p.Rand("bank", 9)) * time.Second)
	return ctx.Err()
}

func book(p *sim.Process, ctx context.Context) error { return p.Resource("ledger").Write(ctx) }

// under runs work with the lock on key.
func under(p *sim.Process, key string, ttl time.Duration, work func(context.Context, redlock.Token) error, opts ...redlock.Option) error {
	return redlock.Do(p.Context(), p.Lock(opts...), key, ttl, work)
}

// bill is a correct service.
func bill(p *sim.Process) {
	under(p, "k", 5*time.Second, func(ctx context.Context, _ redlock.Token) error {
		if err := charge(p, ctx); err != nil {
			return err
		}
		return book(p, ctx)
	})
}
