package simtest_test

import (
	"context"
	"testing"
	"time"

	"driftlock/internal/testkit"
	"driftlock/internal/testkit/child"
	"driftlock/redlock"
	"driftlock/redlock/memlock"
	"driftlock/sim"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest"

	"pgregory.net/rapid"
)

// propertyOfCases returns a function that checks a property with so many cases.
func propertyOfCases(t *testing.T, cases string, prop func(*rapid.T)) func() {
	return func() {
		testkit.SetFlag(t, "rapid.checks", cases)
		simtest.Property(t, prop)
	}
}

func TestPropertyThatNeverCallsRun(t *testing.T) {
	returns := func(rt *rapid.T) { rapid.Int().Draw(rt, "n") }
	t.Run("few cases", func(t *testing.T) { propertyOfCases(t, "19", returns)() })
	t.Run("enough cases", func(t *testing.T) {
		child.Fails(t, propertyOfCases(t, "20", returns), "none of 20 cases called simtest.Run, so the test is inconclusive")
	})
}

func TestFewCasesAreNotInconclusive(t *testing.T) {
	neverGranted := func(t *testing.T) func(*rapid.T) {
		return func(rt *rapid.T) {
			sc := scenario.Plain(1, 1)
			sc.Crash("A", 0, 0)
			simtest.Run(t, rt, sc, func(p *sim.Process) { p.Lock().TryAcquire(p.Context(), "k", time.Second) })
		}
	}
	t.Run("few cases", func(t *testing.T) {
		child.Prints(t, propertyOfCases(t, "19", neverGranted(t)), "Next: run at least 20 scenarios", "!--- FAIL")
	})
	t.Run("enough cases", func(t *testing.T) {
		child.Fails(t, propertyOfCases(t, "20", neverGranted(t)), "no lock was granted in 20 scenarios")
	})
}

func TestPropertyOnASharedMemlock(t *testing.T) {
	work := func(p *sim.Process) {
		lock := sim.Shared(p, "lock", func() *memlock.Lock { return memlock.New() })
		redlock.Do(p.Context(), lock, "k", 10*time.Second, func(context.Context, redlock.Token) error {
			defer p.Critical("work")()
			return p.Sleep(time.Second)
		})
	}
	property := func(t *testing.T, clients int, options ...sim.Option) func() {
		return propertyOfCases(t, "20", func(rt *rapid.T) { simtest.Run(t, rt, scenario.Plain(clients, 1), work, options...) })
	}
	t.Run("rivals", func(t *testing.T) { child.Fails(t, property(t, 2), `no fault could reach the lock on "k"`) })
	t.Run("one client", func(t *testing.T) { property(t, 1)() })
	t.Run("intended", func(t *testing.T) { property(t, 2, simtest.Control(false))() })
}
