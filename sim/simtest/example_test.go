package simtest_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"

	"pgregory.net/rapid"
)

// inTest gives an example the *testing.T that it needs. TestExamples sets it.
var inTest func(test func(t *testing.T))

// TestExamples runs the examples, which go test would only compile.
func TestExamples(t *testing.T) {
	testkit.Thorough(t)
	setFlag(t, "rapid.checks", "30")
	setFlag(t, "rapid.seed", "1")
	for _, example := range []struct {
		name string
		run  func()
	}{
		{"Check", ExampleCheck},
		{"Check_recovery", ExampleCheck_recovery},
		{"Check_ownLocker", ExampleCheck_ownLocker},
		{"ForCorrectness", ExampleForCorrectness},
		{"LockKeys", ExampleLockKeys},
		{"MinMargin", ExampleMinMargin},
		{"Accept", ExampleAccept},
		{"Run", ExampleRun},
		{"Replay", ExampleReplay},
		{"Scenarios", ExampleScenarios},
		{"Draw", ExampleDraw},
	} {
		inTest = func(test func(*testing.T)) { t.Run(example.name, test) }
		example.run()
	}
}

// The work takes longer than the TTL, but redlock.Do renews the lock. So no update is lost.
func ExampleCheck() {
	inTest(func(t *testing.T) {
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
	})
}

// Each client tries until the report is built, so a crash of the builder does not lose it.
func ExampleCheck_recovery() {
	inTest(func(t *testing.T) {
		simtest.Check(t, sim.Service(), func(p *sim.Process) {
			built := sim.Shared(p, "built", func() *atomic.Bool { return new(atomic.Bool) })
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
	})
}

// Without a workload, the clients do random steps. Here they use a lock of your own.
func ExampleCheck_ownLocker() {
	inTest(func(t *testing.T) {
		simtest.Check(t, sim.DriftCovered(), nil, sim.LockedBy(func(p *sim.Process) redlock.Locker {
			return p.Lock() // yours, over p.Transport(), p.Clock() and p.Rand
		}))
	})
}

func ExampleForCorrectness() {
	inTest(func(t *testing.T) {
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
	})
}

func ExampleMinMargin() {
	inTest(func(t *testing.T) {
		simtest.Check(t, sim.Service(), func(p *sim.Process) {
			const ttl, allowance = 10 * time.Second, 300 * time.Millisecond
			deadline := p.Clock().Now().Add(ttl - allowance) // before the request
			if !simredis.Client(p, "A").SetNX(p.Context(), "lock", p.Name(), ttl).Val() {
				return
			}
			if left := p.Clock().Until(deadline); left > 0 {
				defer p.Critical("export")()
				p.Sleep(left)
			}
		}, simtest.MinMargin(100*time.Millisecond))
	})
}

// A server that restarts without its keys loses the order. The test goes on to look for other ways to lose it.
func ExampleAccept() {
	inTest(func(t *testing.T) {
		simtest.Check(t, sim.Service().Recovery(time.Minute), func(p *sim.Process) {
			rdb, order := simredis.Client(p, "A"), "order:"+p.Name()
			if rdb.Set(p.Context(), order, "paid", 0).Err() == nil {
				p.Eventually("the order is stored", func() error { return rdb.Get(context.Background(), order).Err() })
			}
		}, simtest.Accept("the order is stored", "A crashed"))
	})
}

func ExampleLockKeys() {
	inTest(func(t *testing.T) {
		simtest.Check(t, sim.Service(), func(p *sim.Process) {
			client := simredis.Client(p, "A")
			ctx, cancel := clock.WithTimeout(p.Context(), p.Clock(), 4*time.Second) // ends the work before the key expires
			defer cancel()
			if client.SetNX(p.Context(), "lock:orders", p.Name(), 5*time.Second).Val() {
				p.Sleep(time.Duration(p.Rand("work", 8)) * time.Second)
				p.Resource("orders").Write(ctx)
			}
		}, simtest.LockKeys("lock:*"))
	})
}

func ExampleRun() {
	ship := func(p *sim.Process, parcels int) {
		redlock.Do(p.Context(), p.Lock(), "order", 5*time.Second, func(ctx context.Context, _ redlock.Token) error {
			time.Sleep(time.Duration(parcels) * time.Second)
			return p.Resource("warehouse").Write(ctx)
		})
	}
	inTest(func(t *testing.T) {
		rapid.Check(t, func(rt *rapid.T) {
			sc := simtest.Scenarios(sim.Service().TTL(5*time.Second)).Draw(rt, "scenario")
			parcels := rapid.IntRange(1, 20).Draw(rt, "parcels")

			simtest.Run(t, rt, sc, func(p *sim.Process) { ship(p, parcels) })
		})
	})
}

// The test fails if something else happens than the file expects.
func ExampleReplay() {
	inTest(func(t *testing.T) {
		v := simtest.Replay(t, "../../internal/catalog/chrony-slew.json", nil)
		t.Logf("%d locks were granted", len(v.Leases))
	})
}

// A drift factor of 0.01 covers clocks that are up to 0.4 % fast or slow. If it did not, rapid would shrink the scenario.
func ExampleScenarios() {
	space := sim.Drift(4000 * clock.PPM).TTL(10 * time.Second).Factor("0.01").Buffer(2 * time.Millisecond)
	inTest(func(t *testing.T) {
		rapid.Check(t, func(rt *rapid.T) {
			sc := simtest.Scenarios(space).Draw(rt, "scenario")
			simtest.Run(t, rt, sc, nil) // without a workload, the clients take Driftlock's lock
		})
	})
}

func ExampleDraw() {
	inTest(func(t *testing.T) {
		rapid.Check(t, func(rt *rapid.T) {
			sc := simtest.Draw(rt, sim.DriftCovered())
			v, err := sim.Test(sc)
			if err != nil {
				rt.Fatal(err)
			}
			if bugs := v.Bugs(); len(bugs) > 0 {
				rt.Fatalf("%v\n%s", bugs, sc.AppendJSON(nil))
			}
		})
	})
}
