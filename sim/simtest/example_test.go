package simtest_test

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/scenario"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
)

// An Example has no *testing.T, so the doc comments of this package show whole tests instead. TestGodocCanBePasted
// compiles and runs those.

// A property would call rates.Draw(rt, "rate"). Outside a test, rapid's Example returns the value for a seed.
func ExampleRates() {
	rates := simtest.Rates(1 * clock.Percent)
	for seed := range 3 {
		sc := scenario.Plain(2, 1)
		sc.Nodes[0].Clock.Rate = rates.Example(seed)
		verdict, err := sim.Test(sc)
		fmt.Println(verdict.OK(), err) // the clients hold the lock only briefly, so 1% does no harm
	}
	// Output:
	// true <nil>
	// true <nil>
	// true <nil>
}

// TestManualExamples runs the code that the manual quotes from this file.
func TestManualExamples(t *testing.T) {
	testkit.Thorough(t)
	setFlag(t, "rapid.checks", "30")
	setFlag(t, "rapid.seed", "1")

	t.Run("Eventually", func(t *testing.T) {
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

	t.Run("ForCorrectness", func(t *testing.T) {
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

	t.Run("Accept", func(t *testing.T) {
		simtest.Check(t, sim.Service().Recovery(time.Minute), func(p *sim.Process) {
			rdb, order := simredis.Client(p, "A"), "order:"+p.Name()
			if rdb.Set(p.Context(), order, "paid", 0).Err() == nil {
				p.Eventually("the order is stored", func() error { return rdb.Get(context.Background(), order).Err() })
			}
		}, simtest.Accept("the order is stored", "A crashed"))
	})
}
