package tests

import (
	"context"
	"fmt"
	"sync"
	"time"

	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/simredis"

	"github.com/redis/go-redis/v9"
)

// These services talk to Redis themselves.

const (
	unlockScript = `if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end return 0`
	renewScript  = `if redis.call('get', KEYS[1]) ~= ARGV[1] then return 0 end
		redis.call('set', KEYS[1], ARGV[1], 'px', ARGV[2]) return 1`
)

// A setNX is a lock on one server, as services write it for themselves.
type setNX struct {
	p     *sim.Process
	redis *redis.Client
	ttl   time.Duration
	asked time.Time // for the lock or its last renewal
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

// whileValid runs work with a context that ends in time.
func (l *setNX) whileValid(work func(ctx context.Context)) {
	if left := l.ttl*9/10 - l.p.Clock().Since(l.asked); left > 0 {
		ctx, cancel := clock.WithTimeout(l.p.Context(), l.p.Clock(), left)
		defer cancel()
		work(ctx)
	}
}

func (l *setNX) renew() bool {
	l.asked = l.p.Clock().Now()
	n, _ := l.redis.Eval(l.p.Context(), renewScript, []string{setNXKey}, l.p.Name(), l.ttl.Milliseconds()).Int()
	return n == 1
}

func writesLate(l *setNX) {
	time.Sleep(l.ttl * 12 / 5)
	book(l.p, l.p.Context())
}

func worksTooLong(l *setNX) {
	defer l.p.Critical("orders")()
	time.Sleep(2 * l.ttl)
}

func renewsByScript(l *setNX) {
	for i := 0; i < 3 && l.renew(); i++ {
		l.whileValid(func(ctx context.Context) {
			clockSleep(l.p, ctx, l.ttl/2)
			book(l.p, ctx)
		})
	}
}

func worksInTime(l *setNX) {
	l.whileValid(func(ctx context.Context) {
		defer l.p.Critical("orders")()
		clockSleep(l.p, ctx, 2*l.ttl)
		book(l.p, ctx)
	})
}

// deduplicates handles each message at most once a minute. A client that fails forgets the message again.
func deduplicates(p *sim.Process) {
	server := simredis.Client(p, p.Nodes()[0])
	handled := p.Shared("handled", func() any { return new(sync.Map) }).(*sync.Map)
	for id := range 3 {
		key := fmt.Sprint("seen:", id)
		if !server.SetNX(p.Context(), key, p.Name(), time.Minute).Val() {
			server.Expire(p.Context(), key, time.Minute) // a duplicate renews the key of another client
			continue
		}
		if p.Rand("fails", 4) == 0 {
			server.Eval(p.Context(), unlockScript, []string{key}, p.Name())
		} else if _, again := handled.LoadOrStore(id, true); again && p.TrueTime() < 50*time.Second {
			p.Fatalf("message %d was handled twice", id)
		}
	}
}

// fillsCache fills and invalidates an entry that all clients share, and uses it after it has expired.
func fillsCache(p *sim.Process) {
	server := simredis.Client(p, p.Nodes()[0])
	if server.Get(p.Context(), "cache:price").Err() != nil {
		server.SetNX(p.Context(), "cache:price", p.Name(), 3*time.Second)
	}
	p.Sleep(time.Duration(p.Rand("use", 4)) * time.Second)
	server.Del(p.Context(), "cache:price")
	under(p, "k", 5*time.Second, func(ctx context.Context, _ redlock.Token) error { return book(p, ctx) })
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

// onMajority takes a key on most servers, and writes after it has worked for so long.
func onMajority(work time.Duration) sim.Workload {
	return func(p *sim.Process) {
		p.Sleep(time.Duration(p.Rand("start", 8)) * time.Second)
		ctx, cancel := clock.WithTimeout(p.Context(), p.Clock(), work+time.Second)
		defer cancel()
		granted := 0
		for _, server := range simredis.Clients(p) {
			if server.SetNX(ctx, setNXKey, p.Name(), 5*time.Second).Val() {
				granted++
			}
		}
		if granted > len(p.Nodes())/2 {
			p.Sleep(work)
			book(p, ctx)
		}
	}
}
