package tests

import (
	"context"
	"crypto/rand"
	"net/http"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest"

	"github.com/redis/go-redis/v9"
)

// Each of these tests is correct, and relies on something that a stricter simulator would change.

const ttl = 10 * time.Second

var (
	oneServer = sim.Faulty().Nodes(1, 1).Clients(2, 3).Without("suspend")
	calm      = oneServer.Calm().TTL(ttl)
)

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

func compareAndDelete(ctx context.Context, c *redis.Client, owner string) {
	c.Eval(ctx, unlockScript, []string{setNXKey}, owner)
}

// No pause comes between the check of the clock and the write.
func TestCorrectOnMachinesTextbook(t *testing.T) {
	simtest.Check(t, oneServer, textbook(compareAndDelete), simtest.LockKeys("lock:*"))
}

// An address that is always refused does no harm.
func TestCorrectOnMachinesMetrics(t *testing.T) {
	simtest.RequireMachines(t)
	simtest.Check(t, oneServer, func(p *sim.Process) {
		(&http.Client{Transport: &http.Transport{}}).Get("http://A:9091/")
		textbook(compareAndDelete)(p)
	}, simtest.LockKeys("lock:*"))
}

// A key may stay for ever.
func TestCorrectOnMachinesOnce(t *testing.T) {
	simtest.Check(t, oneServer.Without("crash"), func(p *sim.Process) {
		if dial(p).SetNX(p.Context(), "once:migrate", rand.Text(), 0).Val() {
			defer p.Critical("db")()
			time.Sleep(time.Second)
		}
	}, simtest.LockKeys("once:*"))
}

// A pause excuses the rest of a section, however long that is.
func TestCorrectOnMachinesSteps(t *testing.T) {
	simtest.Check(t, oneServer.TTL(ttl), func(p *sim.Process) {
		redlock.Do(p.Context(), p.Lock(), "k", ttl, func(_ context.Context, token redlock.Token) error {
			if token.Remaining() < 9*time.Second {
				return nil
			}
			defer p.Critical("w")()
			for range 80 {
				time.Sleep(100 * time.Millisecond)
			}
			return nil
		})
	})
}

// All clients start at once.
func TestCorrectStagedStart(t *testing.T) {
	space := calm.Drift(500*clock.PPM).Latency(time.Millisecond, 5*time.Millisecond)
	simtest.Check(t, space, func(p *sim.Process) {
		if p.Name() == "c1" {
			p.Lock().TryAcquire(p.Context(), "k", ttl)
			return
		}
		p.Sleep(time.Second)
		if _, err := p.Lock().TryAcquire(p.Context(), "k", ttl); err == nil {
			p.Fatalf("the rival got the lock")
		}
	})
}

// Readings of different machines compare by their monotonic clocks.
func TestCorrectOnMachinesStopwatch(t *testing.T) {
	simtest.Check(t, calm.Offsets(time.Hour), func(p *sim.Process) {
		last := p.Shared("last", func() any { return new(time.Time) }).(*time.Time)
		redlock.Do(p.Context(), p.Lock(), "k", ttl, func(context.Context, redlock.Token) error {
			if time.Now().Before(*last) {
				p.Fatalf("overlap")
			}
			time.Sleep(time.Second)
			*last = time.Now()
			return nil
		})
	})
}

// A reply that is lost stays lost, so the client repeats its command.
func TestCorrectOnMachinesLostReply(t *testing.T) {
	sc := scenario.Plain(1, 1)
	sc.Network.Rules = []network.Rule{{From: "A", To: "c1", Nth: 1, Drop: true}}
	_, err := sim.Test(sc, simtest.InBubble(t), sim.Do(func(p *sim.Process) {
		if dial(p).Incr(p.Context(), "n").Val() < 2 {
			p.Fatalf("the reply arrived")
		}
	}))
	if err != nil {
		t.Fatal(err)
	}
}

// A redlock that the code builds by itself is not judged by its drift factor.
func TestCorrectOnMachinesOwnRedlock(t *testing.T) {
	simtest.Check(t, oneServer.TTL(ttl), func(p *sim.Process) {
		lock := redlock.NewLock(dial(p), redlock.WithClockDriftFactor(0.001))
		defer lock.Close()
		if token, err := lock.Acquire(p.Context(), "k", ttl); err == nil && token.Remaining() > 2*time.Second {
			leave := p.Critical("w")
			time.Sleep(time.Second)
			leave()
			p.Sleep(ttl)
		}
	})
}
