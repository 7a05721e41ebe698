package simtest_test

import (
	"context"
	"math"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit"
	"driftlock/internal/testkit/machines"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/internal/advise"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/report"
	"driftlock/sim/internal/search"
	"driftlock/sim/internal/shrink"
	"driftlock/sim/internal/tests/searchtest"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest"
)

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

// elected asks again and again for the lock, or for more time.
func elected(p *sim.Process) {
	l, token := p.Lock(), redlock.Token{}
	for range 10 {
		token, _, _ = l.AcquireOrExtend(p.Context(), "k", token, 5*time.Second)
		ctx, cancel := clockTimeout(p, token)
		book(p, ctx)
		cancel()
		p.Sleep(3 * time.Second)
	}
	l.Release(p.Context(), "k", token)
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

// searched runs a service in up to n scenarios, until it fails.
func searched(t *testing.T, w sim.Workload, n int, opts ...sim.Option) (*search.Search, *outcome.Outcome) {
	return searchedIn(t, sim.Faulty(), w, n, opts...)
}

func searchedIn(t *testing.T, sp sim.Space, w sim.Workload, n int, opts ...sim.Option) (*search.Search, *outcome.Outcome) {
	return searchedUpTo(t, sp, w, math.MaxInt, n, opts...)
}

// searchedBriefly is searched with only the first aimed runs, except in a long run.
func searchedBriefly(t *testing.T, w sim.Workload, n int, opts ...sim.Option) (*search.Search, *outcome.Outcome) {
	return searchedUpTo(t, sim.Faulty(), w, scenarioCount(12, math.MaxInt), n, opts...)
}

func searchedUpTo(t *testing.T, sp sim.Space, w sim.Workload, aimed, n int, opts ...sim.Option) (*search.Search, *outcome.Outcome) {
	s := search.New(newJudge(t, w, opts...), space.Space(sp), search.Config{})
	if f := searchtest.AimWhile(s, func() bool { return s.Coverage.Aimed < aimed }); f != nil {
		return s, f
	}
	for seed := range uint64(n) {
		if f := s.Seed(seed); f != nil {
			return s, f
		}
	}
	return s, nil
}

// An extend makes a second attempt after a pooled quorum, which about one scenario in 150 provokes. The simulator must
// know of the first attempt's deadline, or it blames the lock.
func TestSecondAttemptOfAnExtendRaisesNoAlarm(t *testing.T) {
	testkit.Thorough(t)
	t.Parallel()
	if _, f := searchedUpTo(t, sim.Faulty(), elected, 0, 500); f != nil {
		t.Error(report.Of(f, "", nil))
	}
}

// TestPlantedBugs: Check finds each bug and names the right cause and advice. Without the bug,
// the service passes.
func TestPlantedBugs(t *testing.T) {
	testkit.Thorough(t)
	const do = "in redlock.Do"
	for _, bug := range []struct {
		name          string
		wrong, right  sim.Workload
		cause, advice string
	}{
		{"works on past its lock", func(p *sim.Process) {
			plainly(p, func(redlock.Locker, redlock.Token) {
				charge(p, p.Context())
				book(p, p.Context())
			})
		}, bill, "the bug is in the clients' code", do},
		{"takes the lock with AcquireOrExtend", func(p *sim.Process) {
			if _, _, err := p.Lock().AcquireOrExtend(p.Context(), "k", redlock.Token{}, 5*time.Second); err == nil {
				charge(p, p.Context())
				book(p, p.Context())
			}
		}, elected, "the bug is in the clients' code", do},
		{"ignores the lock's context", func(p *sim.Process) {
			under(p, "k", 5*time.Second, func(context.Context, redlock.Token) error {
				charge(p, p.Context())
				return book(p, p.Context())
			})
		}, bill, "", do},
		{"releases twice", func(p *sim.Process) {
			plainly(p, func(l redlock.Locker, token redlock.Token) {
				l.Release(p.Context(), "k", token)
				charge(p, p.Context())
				book(p, p.Context())
			})
		}, bill, "the bug is in the clients' code", "before you release"},
		{"ignores the error of Acquire", func(p *sim.Process) {
			l := p.Lock()
			token, _ := l.TryAcquire(p.Context(), "k", 20*time.Second)
			charge(p, p.Context())
			book(p, p.Context())
			l.Release(p.Context(), "k", token)
		}, bill, "the bug is in the clients' code", "Acquire returned an error"},
		{"loses one of two locks", func(p *sim.Process) {
			p.Lock().Acquire(p.Context(), "host-"+p.Client(), time.Minute)
			plainly(p, func(redlock.Locker, redlock.Token) {
				charge(p, p.Context())
				book(p, p.Context())
			})
		}, bill, "", do},
		{"has another lock by now", func(p *sim.Process) {
			plainly(p, func(l redlock.Locker, _ redlock.Token) {
				l.Acquire(p.Context(), "host-"+p.Client(), time.Minute)
				charge(p, p.Context())
				book(p, p.Context())
			})
		}, bill, "", do},
		{"is suspended between check and write", func(p *sim.Process) {
			plainly(p, func(_ redlock.Locker, token redlock.Token) {
				if token.Remaining() > time.Second {
					p.Sleep(100 * time.Millisecond)
					book(p, p.Context())
				}
			})
		}, fenced, "slept", do},
	} {
		t.Run(bug.name, func(t *testing.T) {
			t.Parallel()
			c, f := searched(t, bug.wrong, 2000)
			if f == nil {
				t.Fatal("not found")
			}
			small, why := advise.OfSearch(c).Shrink(t.Context(), f)
			t.Logf("%s\n%s", report.Of(c.Judge().Try(small, judge.How{}), "", why), shrink.SizeOf(small))
			if f.Violation == nil || f.Violation.Invariant != scenario.StaleWrite || !strings.Contains(why.Cause(), bug.cause) || !strings.Contains(strings.Join(why.Advice, ""), bug.advice) {
				t.Errorf("want stale-write, cause %q and advice %q", bug.cause, bug.advice)
			}
			if _, f := searchedBriefly(t, bug.right, 100); f != nil {
				t.Errorf("fails without the bug: %s", report.Of(f, "", nil))
			}
		})
	}
}

// scenarioCount returns how many scenarios a test tries: short, long with DRIFTLOCK_LONG=1, or DRIFTLOCK_SEEDS.
func scenarioCount(short, long int) int {
	if n, err := strconv.Atoi(os.Getenv("DRIFTLOCK_SEEDS")); err == nil {
		return n
	}
	if os.Getenv("DRIFTLOCK_LONG") == "1" {
		return long
	}
	return short
}

// TestCorrectServices: correct services pass, and their tests show something.
func TestCorrectServices(t *testing.T) {
	testkit.Thorough(t)
	passes := func(name string, w sim.Workload, long int, opts ...sim.Option) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, f := searchedBriefly(t, w, scenarioCount(20, long), opts...)
			if f != nil {
				small, why := advise.OfSearch(c).Shrink(t.Context(), f)
				t.Fatalf("%s\n%#v", report.Of(c.Judge().Try(small, judge.How{}), "", why), small)
			}
			if err := c.Coverage.Err(name); err != nil {
				t.Error(err)
			}
			t.Log(c.Coverage.Summary(name))
		})
	}
	for name, w := range correct {
		// This space has suspends, which the timer of package context misses, so that service really writes too late here.
		// TestCorrectServicesRecover runs it without them.
		if name != "a deadline of package context" {
			passes(name, w, 100)
		}
	}
	passes("deduplication", deduplicates, 2000)
	passes("cache fill", fillsCache, 2000)
	passes("renewal by script", withSetNX(5*time.Second, renewsByScript), 2000, simtest.LockKeys("lock:*"))
	passes("fenced overlap", overlapsFenced(func(n uint64) uint64 { return n }), 2000)
	passes("critical section", withSetNX(5*time.Second, worksInTime), 1000)
	passes("key on a majority", onMajority(3*time.Second), 500, simtest.LockKeys(setNXKey))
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

// TestDeadlock: a deadlock breaks no promise. But the test says that clients waited until the end.
func TestDeadlock(t *testing.T) {
	testkit.Thorough(t)
	t.Parallel()
	c, f := searchedBriefly(t, func(p *sim.Process) {
		under(p, "k", 5*time.Second, func(ctx context.Context, _ redlock.Token) error {
			return redlock.Do(ctx, p.Lock(), "k", 5*time.Second, pay(p))
		})
	}, 40)
	if f != nil || !strings.Contains(oneLine(summaryOf(&c.Coverage)), "still waited for a lock") {
		t.Errorf("%+v %+v", f, c.Coverage)
	}
}

func clockSleep(p *sim.Process, ctx context.Context, d time.Duration) error {
	return clock.Sleep(ctx, p.Clock(), d)
}

// clockTimeout returns a context that ends when the token does.
func clockTimeout(p *sim.Process, token redlock.Token) (context.Context, context.CancelFunc) {
	return clock.WithTimeout(p.Context(), p.Clock(), token.Remaining())
}

// TestForgottenFenceNumbers: servers may forget fencing tokens. A service that does not use them
// must not fail because of that.
func TestForgottenFenceNumbers(t *testing.T) {
	testkit.Thorough(t)
	t.Parallel()
	if _, f := searched(t, func(p *sim.Process) {
		for range 6 {
			under(p, "k", time.Minute, func(ctx context.Context, _ redlock.Token) error { return charge(p, ctx) })
			p.Sleep(20 * time.Second)
		}
	}, 150); f != nil {
		t.Error(report.Of(f, "", nil))
	}
}

// TestFatalfIsExplained: if a service calls Fatalf, the test explains that failure too.
func TestFatalfIsExplained(t *testing.T) {
	machines.Thorough(t)
	testkit.Slow(t)
	t.Parallel()
	c, f := searched(t, func(p *sim.Process) {
		under(p, "k", 5*time.Second, func(ctx context.Context, _ redlock.Token) error {
			charge(p, p.Context())
			if ctx.Err() != nil && p.Context().Err() == nil {
				p.Fatalf("charged without the lock")
			}
			return nil
		})
	}, 2000)
	if f == nil || f.Panic == nil {
		t.Fatal("not found")
	}
	small, why := advise.OfSearch(c).Shrink(t.Context(), f)
	t.Log(shrink.SizeOf(small), why.Rows())
	if len(why.Causes) == 0 || len(why.Advice) > 0 {
		t.Errorf("%+v", why)
	}
}
