package simtest_test

import (
	"context"
	"os"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit/machines"
	"driftlock/sim"
	"driftlock/sim/simtest"
	"driftlock/sim/tune"

	"pgregory.net/rapid"
)

// leasesInFake takes a lease of 10 s, and trusts it for some time.
func leasesInFake(trusted time.Duration) sim.Workload {
	return func(p *sim.Process) {
		expires := sim.Shared(p, "expires", func() *time.Time { return new(time.Time) })
		acquire := func(now time.Time) (bool, error) {
			if now.Before(*expires) {
				return false, nil
			}
			*expires = now.Add(10 * time.Second)
			return true, nil
		}
		for p.Sleep(200*time.Millisecond) == nil {
			ctx, cancel := clock.WithTimeout(p.Context(), p.Clock(), trusted)
			deadline := p.Clock().Now().Add(trusted)
			if ok, _ := sim.Call(ctx, p, "A", "Acquire", acquire); ok && p.Clock().Now().Before(deadline) {
				leave := p.Critical("work")
				<-ctx.Done()
				leave()
			}
			cancel()
		}
	}
}

func init() { subjects["fake"] = findsOrReplaysFake }

// findsOrReplaysFake saves the failure of a lease that outlasts its TTL. With TRUST it replays that file on another lease.
func findsOrReplaysFake(t *testing.T) {
	if trusted, err := time.ParseDuration(os.Getenv("TRUST")); err == nil {
		simtest.Replay(t, savedSubject, leasesInFake(trusted))
		return
	}
	rapid.Check(t, func(rt *rapid.T) {
		simtest.Run(t, rt, simtest.Scenarios(sim.Service()).Draw(rt, "scenario"), leasesInFake(11*time.Second))
	})
}

func TestFailureWithAFakeIsSavedAndReplayed(t *testing.T) {
	machines.Thorough(t)
	d := quickDesk(t, "fake")
	d.shell("$TEST", "two-holders", "a fake on A", "!Redis", "status 1")
	d.shell("TRUST=11s $TEST", "is not fixed", `to A: Acquire → true \(fakes_test.go:\d+`, "!Redis", "status 1")
	d.shell("TRUST=9s $TEST", "status 0")
}

func TestSweepWithAFake(t *testing.T) {
	machines.Thorough(t)
	g, err := tune.Experiment{
		Axes:     []tune.Dimension{tune.Drifts(clock.Percent, 10*clock.Percent)},
		Runs:     10,
		Options:  []sim.Option{simtest.InBubble(t)},
		Workload: func(p *sim.Process, _ tune.Setting) { leasesInFake(9 * time.Second)(p) },
	}.Run(context.Background())
	if err != nil {
		t.Fatal(err)
	}
	if small, large := g.Cells[0].Violations, g.Cells[1].Violations; small != 0 || large == 0 {
		t.Errorf("a lease with 10 %% to spare has %d violations at a drift of 1 %%, and %d at 10 %%", small, large)
	}
}
