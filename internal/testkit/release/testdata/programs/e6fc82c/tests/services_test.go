// Package tests has what users of e6fc82c wrote. TestCorrect… must go on passing. TestBuggy… have saved their
// failures in testdata/driftlock, which must go on failing.
package tests

import (
	"context"
	"sync"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/simtest"
)

func TestCorrectServices(t *testing.T) {
	passes := func(name string, w sim.Workload, opts ...sim.Option) {
		t.Run(name, func(t *testing.T) { simtest.Check(t, sim.Faulty(), w, opts...) })
	}
	for name, w := range correct {
		passes(name, w)
	}
	passes("deduplication", deduplicates)
	passes("cache fill", fillsCache)
	passes("renewal by script", withSetNX(5*time.Second, renewsByScript), simtest.LockKeys("lock:*"))
	passes("fenced overlap", overlapsFenced(func(n uint64) uint64 { return n }))
	passes("critical section", withSetNX(5*time.Second, worksInTime))
	passes("key on a majority", onMajority(3*time.Second), simtest.LockKeys(setNXKey))
	passes("fenced for correctness", fenced, simtest.ForCorrectness())
}

// These services take a lock, call a bank for up to 9 s, and write to what the lock protects.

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

// fenced needs no context, because the ledger refuses writes that come too late.
func fenced(p *sim.Process) {
	under(p, "k", 5*time.Second, func(_ context.Context, token redlock.Token) error {
		charge(p, p.Context())
		fence, _ := token.Fence()
		return p.Resource("ledger").WriteFenced(p.Context(), fence)
	}, redlock.WithFencing())
}

// plainly takes the lock without redlock.Do.
func plainly(p *sim.Process, work func(l redlock.Locker, token redlock.Token)) {
	l := p.Lock()
	token, err := l.Acquire(p.Context(), "k", 5*time.Second)
	if err != nil {
		return
	}
	defer l.Release(p.Context(), "k", token)
	work(l, token)
}

// pay calls the bank and writes to the ledger, with the context of the lock.
func pay(p *sim.Process) func(context.Context, redlock.Token) error {
	return func(ctx context.Context, _ redlock.Token) error {
		if err := charge(p, ctx); err != nil {
			return err
		}
		return book(p, ctx)
	}
}

var correct = map[string]sim.Workload{
	"sleeps without a context": func(p *sim.Process) {
		under(p, "k", 5*time.Second, func(ctx context.Context, _ redlock.Token) error {
			time.Sleep(90 * time.Second)
			return book(p, ctx)
		})
	},
	"two goroutines want one lock": func(p *sim.Process) {
		var wg sync.WaitGroup
		l := p.Lock()
		for range 2 {
			wg.Go(func() { redlock.Do(p.Context(), l, "k", 5*time.Second, pay(p)) })
		}
		wg.Wait()
	},
	"a deadline of package context": func(p *sim.Process) {
		plainly(p, func(_ redlock.Locker, token redlock.Token) {
			ctx, cancel := context.WithDeadline(p.Context(), token.ValidUntil().Add(-time.Second)) // true time, not the machine's
			defer cancel()
			pay(p)(ctx, token)
		})
	},
	"bill":      bill,
	"fenced":    fenced,
	"short TTL": func(p *sim.Process) { under(p, "k", 300*time.Millisecond, pay(p)) },
	"long TTL":  func(p *sim.Process) { under(p, "k", time.Minute, pay(p)) },
	"writes often": func(p *sim.Process) {
		under(p, "k", time.Second, func(ctx context.Context, _ redlock.Token) error {
			for range 20 {
				p.Sleep(100 * time.Millisecond)
				if err := book(p, ctx); err != nil {
					return err
				}
			}
			return nil
		})
	},
	"never looks at the context itself": func(p *sim.Process) {
		under(p, "k", time.Second, func(ctx context.Context, _ redlock.Token) error {
			p.Sleep(3 * time.Second)
			return book(p, ctx)
		})
	},
	"again and again": func(p *sim.Process) {
		for range 3 {
			under(p, "k", 5*time.Second, pay(p))
			p.Sleep(time.Second)
		}
	},
	"a key for each customer": func(p *sim.Process) {
		for _, key := range []string{"customer-1", "customer-2", "customer-3"} {
			under(p, key, 2*time.Second, func(ctx context.Context, _ redlock.Token) error {
				p.Sleep(time.Second)
				return p.Resource(key).Write(ctx)
			})
		}
	},
	"one ledger for all customers": func(p *sim.Process) {
		key := []string{"customer-1", "customer-2"}[p.Rand("customer", 2)]
		under(p, key, 2*time.Second, pay(p))
	},
	"one lock within another": func(p *sim.Process) {
		under(p, "outer", 5*time.Second, func(ctx context.Context, _ redlock.Token) error {
			return redlock.Do(ctx, p.Lock(), "inner", 5*time.Second, pay(p))
		})
	},
	"a lock for something else meanwhile": func(p *sim.Process) {
		for _, key := range []string{"order-1", "order-2"} {
			under(p, key, 5*time.Second, func(ctx context.Context, token redlock.Token) error {
				if prices, err := p.Lock().TryAcquire(ctx, "prices", 5*time.Second); err == nil {
					p.Sleep(time.Second)
					p.Lock().Release(ctx, "prices", prices)
				}
				return pay(p)(ctx, token)
			})
		}
	},
	"several customers at once": func(p *sim.Process) {
		var wg sync.WaitGroup
		for _, key := range []string{"customer-1", "customer-2", "customer-3"} {
			wg.Go(func() { under(p, key, 5*time.Second, pay(p)) })
		}
		wg.Wait()
	},
	"another process works": func(p *sim.Process) {
		under(p, "k", 5*time.Second, func(ctx context.Context, _ redlock.Token) error {
			p.Go(func(p *sim.Process) { pay(p)(ctx, redlock.Token{}) })
			return clockSleep(p, ctx, 10*time.Second)
		})
	},
	"tries once": func(p *sim.Process) {
		l := p.Lock()
		token, err := l.TryAcquire(p.Context(), "k", 5*time.Second)
		if err != nil {
			return
		}
		defer l.Release(p.Context(), "k", token)
		ctx, stop := redlock.Watch(p.Context(), l, "k", token, 5*time.Second)
		defer stop()
		pay(p)(ctx, token)
	},
	"extends by hand": func(p *sim.Process) {
		plainly(p, func(l redlock.Locker, token redlock.Token) {
			ctx, cancel := clockTimeout(p, token)
			defer cancel()
			p.Sleep(3 * time.Second)
			if book(p, ctx) != nil || l.TryExtend(p.Context(), "k", token, 5*time.Second) != nil {
				return
			}
			ctx, cancel = clockTimeout(p, token)
			defer cancel()
			p.Sleep(3 * time.Second)
			book(p, ctx)
		})
	},
	"stops at the deadline": func(p *sim.Process) {
		plainly(p, func(_ redlock.Locker, token redlock.Token) {
			ctx, cancel := clockTimeout(p, token)
			defer cancel()
			pay(p)(ctx, token)
		})
	},
	"works at once": func(p *sim.Process) {
		under(p, "k", 5*time.Second, func(ctx context.Context, _ redlock.Token) error { return book(p, ctx) })
	},
	"gives up early": func(p *sim.Process) {
		under(p, "k", 5*time.Second, func(ctx context.Context, _ redlock.Token) error {
			p.Sleep(time.Second)
			return context.Canceled
		})
	},
	"fenced, past its lock": func(p *sim.Process) {
		l := p.Lock(redlock.WithFencing())
		if token, err := l.Acquire(p.Context(), "k", time.Second); err == nil {
			charge(p, p.Context())
			fence, _ := token.Fence()
			p.Resource("ledger").WriteFenced(p.Context(), fence)
		}
	},
	"a leader": func(p *sim.Process) {
		for p.Context().Err() == nil && p.TrueTime() < 30*time.Second {
			under(p, "leader", 2*time.Second, func(ctx context.Context, _ redlock.Token) error {
				for book(p, ctx) == nil && p.TrueTime() < 30*time.Second {
					clockSleep(p, ctx, time.Second)
				}
				return ctx.Err()
			})
			p.Sleep(time.Second)
		}
	},
	"two ledgers": func(p *sim.Process) {
		under(p, "k", 5*time.Second, func(ctx context.Context, token redlock.Token) error {
			if err := pay(p)(ctx, token); err != nil {
				return err
			}
			return p.Resource("archive").Write(ctx)
		})
	},
	"has a lock for each machine too": func(p *sim.Process) {
		p.Lock().Acquire(p.Context(), "host-"+p.Client(), time.Minute)
		bill(p)
	},
	"only the leader writes the summary": func(p *sim.Process) {
		p.Go(func(p *sim.Process) {
			under(p, "leader", 20*time.Second, func(ctx context.Context, _ redlock.Token) error {
				p.Shared("leader "+p.Client(), func() any { return new(context.Context) })
				*p.Shared("leader "+p.Client(), nil).(*context.Context) = ctx
				return clockSleep(p, ctx, 15*time.Second)
			})
		})
		for range 3 {
			under(p, "item", 5*time.Second, pay(p))
			if lead := *p.Shared("leader "+p.Client(), func() any { return new(context.Context) }).(*context.Context); lead != nil {
				p.Resource("summary").Write(lead)
			}
		}
	},
	"another machine ends the work": func(p *sim.Process) {
		l, sent := p.Lock(), p.Shared("token", func() any { return make(chan string, 1) }).(chan string)
		switch p.Client() {
		case "c1":
			if token, err := l.Acquire(p.Context(), "k", 5*time.Second); err == nil {
				sent <- token.String()
			}
		case "c2":
			select {
			case s := <-sent:
				token, _ := redlock.ParseToken(s)
				l.Extend(p.Context(), "k", token, 5*time.Second)
				ctx, cancel := clockTimeout(p, token)
				defer cancel()
				book(p, ctx)
				l.Release(p.Context(), "k", token)
			case <-p.Context().Done():
			}
		default:
			bill(p)
		}
	},
	"at most so long": func(p *sim.Process) {
		under(p, "k", 5*time.Second, pay(p), redlock.WithMaxHold(4*time.Second))
	},
}

func clockSleep(p *sim.Process, ctx context.Context, d time.Duration) error {
	return clock.Sleep(ctx, p.Clock(), d)
}

// clockTimeout returns a context that ends when the token does.
func clockTimeout(p *sim.Process, token redlock.Token) (context.Context, context.CancelFunc) {
	return clock.WithTimeout(p.Context(), p.Clock(), token.Remaining())
}
