package tests

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"

	"pgregory.net/rapid"
)

// The work takes longer than the TTL, but redlock.Do renews the lock. So no update is lost.
func TestCorrectCheck(t *testing.T) {
	simtest.Check(t, sim.Service(), func(p *sim.Process) { // runs on every client
		stock := p.Resource("stock")
		redlock.Do(p.Context(), p.Lock(), "stock", 5*time.Second, func(ctx context.Context, _ redlock.Token) error {
			if err := stock.Read(ctx); err != nil {
				return err
			}
			time.Sleep(7 * time.Second) // no real time passes
			return stock.Write(ctx)
		})
	})
}

// Each client tries until the report is built, so a crash of the builder does not lose it.
func TestCorrectCheckRecovery(t *testing.T) {
	simtest.Check(t, sim.Service(), func(p *sim.Process) {
		built := p.Shared("built", func() any { return new(atomic.Bool) }).(*atomic.Bool)
		p.Eventually("the report is built", func() error {
			if !built.Load() {
				return errors.New("no client has built it")
			}
			return nil
		})
		build := func(ctx context.Context, _ redlock.Token) error {
			defer p.Critical("report")()
			err := clock.Sleep(ctx, p.Clock(), 7*time.Second)
			built.CompareAndSwap(false, err == nil)
			return err
		}
		for lock := p.Lock(); !built.Load() && p.Sleep(time.Second) == nil; {
			redlock.Do(p.Context(), lock, "report", 5*time.Second, build)
		}
	})
}

// Without a workload, the clients do random steps. Here they use a lock of your own.
func TestCorrectCheckOwnLocker(t *testing.T) {
	simtest.Check(t, sim.DriftCovered(), nil, sim.LockedBy(func(p *sim.Process) redlock.Locker {
		return p.Lock() // yours, over p.Transport(), p.Clock() and p.Rand
	}))
}

func TestCorrectForCorrectness(t *testing.T) {
	simtest.Check(t, sim.Service().Durable(), func(p *sim.Process) {
		lock, balance := p.Lock(redlock.WithFencing()), p.Resource("balance")
		redlock.Do(p.Context(), lock, "wallet", 5*time.Second, func(ctx context.Context, token redlock.Token) error {
			fence, _ := token.Fence()
			if err := balance.ReadFenced(ctx, fence); err != nil {
				return err
			}
			return balance.WriteFenced(ctx, fence)
		})
	}, simtest.ForCorrectness())
}

func TestCorrectLockKeys(t *testing.T) {
	simtest.Check(t, sim.Service(), func(p *sim.Process) {
		client := simredis.Client(p, "A")
		ctx, cancel := clock.WithTimeout(p.Context(), p.Clock(), 4*time.Second) // ends before the key expires
		defer cancel()
		if client.SetNX(ctx, "lock:orders", p.Name(), 5*time.Second).Val() {
			p.Sleep(time.Duration(p.Rand("work", 8)) * time.Second)
			p.Resource("orders").Write(ctx)
		}
	}, simtest.LockKeys("lock:*"))
}

func TestCorrectRun(t *testing.T) {
	ship := func(p *sim.Process, parcels int) {
		redlock.Do(p.Context(), p.Lock(), "order", 5*time.Second, func(ctx context.Context, _ redlock.Token) error {
			time.Sleep(time.Duration(parcels) * time.Second)
			return p.Resource("warehouse").Write(ctx)
		})
	}
	rapid.Check(t, func(rt *rapid.T) {
		sc := simtest.Scenarios(sim.Service().TTL(5*time.Second)).Draw(rt, "scenario")
		parcels := rapid.IntRange(1, 20).Draw(rt, "parcels")

		simtest.Run(t, rt, sc, func(p *sim.Process) { ship(p, parcels) })
	})
}

// topUp is the work of the tutorial.
func topUp(ctx context.Context, p *sim.Process) error {
	if err := p.Resource("balance").Read(ctx); err != nil {
		return err
	}
	if err := clock.Sleep(ctx, p.Clock(), 2*time.Second); err != nil {
		return err
	}
	return p.Resource("balance").Write(ctx)
}

func TestCorrectTutorial(t *testing.T) {
	simtest.Check(t, sim.Service(), func(p *sim.Process) {
		redlock.Do(p.Context(), p.Lock(), "lock:wallet", 5*time.Second, func(ctx context.Context, _ redlock.Token) error {
			return topUp(ctx, p)
		})
	})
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
