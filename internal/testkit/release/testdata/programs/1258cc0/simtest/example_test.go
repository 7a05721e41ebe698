package simtest_test

import (
	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/simtest"
	"driftlock/sim/world"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// TestMyWorker shows what a test looks like.
func TestMyWorker(t *testing.T) {
	simtest.Check(t, sim.Drift(200*clock.PPM).Nodes(3, 7), func(p *sim.Process) { // ordinary blocking code
		dl := p.Lock(redlock.WithClockDriftFactor(0.01))
		token, err := dl.Acquire(p.Context(), "orders", 10*time.Second)
		if err != nil {
			return
		}
		defer dl.Release(p.Context(), "orders", token)
		p.Sleep(token.Remaining() / 2)
	})
}

func ExampleCheck() {
	// Without code of your own, the clients do random steps. Here they use a lock of your own.
	_ = func(t *testing.T) {
		simtest.Check(t, sim.DriftCovered(), nil, world.LockedBy(func(p *sim.Process) redlock.Locker {
			return p.Lock() // yours, over p.Transport(), p.Clock() and p.Rand
		}))
	}
}

func ExampleReplay() {
	// The test fails if something else happens than the file expects.
	_ = func(t *testing.T) {
		v := simtest.Replay(t, "testdata/two-workers.json", nil)
		t.Logf("%d locks were granted", len(v.Leases))
	}
}

func ExampleDraw() {
	_ = func(t *testing.T) { // a property of your own
		rapid.Check(t, func(t *rapid.T) {
			sc := simtest.Draw(t, sim.DriftCovered())
			v, err := sim.Test(sc)
			if err != nil {
				t.Fatal(err)
			}
			if bugs := v.Bugs(); len(bugs) > 0 {
				t.Fatalf("%v\n%s", bugs, sc.AppendJSON(nil))
			}
		})
	}
}
