package check_test

import (
	"fmt"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/space"
)

// beginsAt starts a workload no sooner than at some time.
func beginsAt(d time.Duration, w sim.Workload) sim.Workload {
	return func(p *sim.Process) {
		if p.Sleep(d-p.TrueTime()) == nil {
			w(p)
		}
	}
}

// A skew ends the drift of a clock after some time. Each of these skews leaves enough for one lease.
func TestMarginOfLateLeaseHasTheDrift(t *testing.T) {
	t.Parallel()
	const allowance = 300 * time.Millisecond
	for seed := range space.Seeded(6) {
		drift := clock.Drift(seed.Int("drift", 3000, 10_000)) * clock.PPM
		skew := time.Duration(seed.Int("skew", 150, 600)) * time.Millisecond
		begins := time.Duration(seed.Int("begins", 1, 50)) * time.Minute
		t.Run(fmt.Sprint(drift, ",", skew, ",", begins), func(t *testing.T) {
			sp := sim.Service().Drift(drift).Skew(skew).TTL(leaseTTL).Length(3 * time.Hour)
			work := beginsAt(begins, lease{allowance: allowance}.work)
			margins, err := newSearch(t, sp, work).Margins(func() bool { return true })
			if err != nil || len(margins) != 1 || margins[0].Value == nil {
				t.Fatalf("got the margins %v, and the error %v", margins, err)
			}
			holderStops := (-drift).Rate().Reached(int64(leaseTTL - allowance))
			keyExpires := drift.Rate().Reached(int64(leaseTTL))
			got, want := time.Duration(*margins[0].Value), time.Duration(keyExpires-holderStops)
			if (got - want).Abs() > 3*time.Millisecond {
				t.Errorf("the margin is %v, want %v", got, want)
			}
		})
	}
}

func TestLateLeaseFailsDespiteSkew(t *testing.T) {
	t.Parallel()
	work := beginsAt(time.Minute, lease{allowance: 20 * time.Millisecond}.work)
	r := check(t, sim.Service().Skew(250*time.Millisecond), 0, work)
	r.fails(t, "^two-holders", "Cause: the clock of A ran 0.502 % fast from 1m ", `!Skew\(0\)`)
}
