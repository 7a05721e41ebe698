package check_test

import (
	"fmt"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit/machines"
	"driftlock/sim"
	"driftlock/sim/internal/generate/space"
)

// beginsAt starts a workload no sooner than at some time.
func beginsAt(d time.Duration, w sim.Workload) sim.Workload {
	return func(p *sim.Process) {
		if p.Sleep(d-p.TrueTime()) == nil {
			w(p)
		}
	}
}

const lateAllowance = 300 * time.Millisecond

// eachSkewedSpace runs a subtest with some generated spaces. A skew ends the drift of a clock after some time, and each
// of these skews leaves just enough for one lease. The seed is for the subtest's further choices.
func eachSkewedSpace(t *testing.T, n uint64, test func(t *testing.T, sp sim.Space, drift clock.Drift, seed space.Seeded)) {
	t.Parallel()
	for seed := range space.Seeded(n) {
		drift := clock.Drift(seed.Int("drift", 6000, 10_000)) * clock.PPM
		lasts := leaseTTL + time.Duration(seed.Int("lasts", 1000, 2000))*time.Millisecond
		skew := time.Duration(drift.Rate().Elapsed(int64(lasts))) - lasts
		t.Run(fmt.Sprint(drift, ",", skew), func(t *testing.T) {
			test(t, sim.Service().Drift(drift).Skew(skew).TTL(leaseTTL), drift, seed)
		})
	}
}

// expectDriftInMargin wants the margin of a lease that has the whole drift.
func expectDriftInMargin(t *testing.T, sp sim.Space, drift clock.Drift, work sim.Workload) {
	t.Helper()
	margins, err := newSearch(t, sp, work).Margins(func() bool { return true })
	if err != nil || len(margins) != 1 || margins[0].Value == nil {
		t.Fatalf("got the margins %v, and the error %v", margins, err)
	}
	holderStops := (-drift).Rate().Reached(int64(leaseTTL - lateAllowance))
	keyExpires := drift.Rate().Reached(int64(leaseTTL))
	got, want := time.Duration(*margins[0].Value), time.Duration(keyExpires-holderStops)
	if (got - want).Abs() > 3*time.Millisecond {
		t.Errorf("the margin is %v, want %v", got, want)
	}
}

func TestMarginOfLateLeaseHasTheDrift(t *testing.T) {
	machines.Thorough(t)
	eachSkewedSpace(t, 4, func(t *testing.T, sp sim.Space, drift clock.Drift, seed space.Seeded) {
		begins := time.Duration(seed.Int("begins", 1, 50)) * time.Minute
		expectDriftInMargin(t, sp.Length(3*time.Hour), drift, beginsAt(begins, lease{allowance: lateAllowance}.work))
	})
}

func TestMarginOfRenewalHasTheDrift(t *testing.T) {
	machines.Thorough(t)
	eachSkewedSpace(t, 3, func(t *testing.T, sp sim.Space, drift clock.Drift, seed space.Seeded) {
		renewals := int(seed.Int("renewals", 1, 6))
		expectDriftInMargin(t, sp, drift, lease{allowance: lateAllowance, moreForGrant: time.Second, renewals: renewals}.work)
	})
}

// The faults end while this lease is still held. A large skew would let the clocks drift until then, but no longer.
func TestMarginOfLastLeaseHasTheDrift(t *testing.T) {
	machines.Thorough(t)
	work := beginsAt(116*time.Second, func(p *sim.Process) {
		if token, err := p.Lock().Acquire(p.Context(), "k", leaseTTL); err == nil {
			defer p.Critical("work")()
			p.Sleep(token.Remaining())
		}
	})
	sp := sim.Service().Drift(clock.Percent).DefaultRetry().Length(2 * time.Minute)
	for _, skew := range []time.Duration{500 * time.Millisecond, time.Hour} {
		r := check(t, sp.Skew(skew).Without("step"), 0, work)
		r.fails(t, "^(two-holders|trusted-too-long)", "Cause: the clock of c1 ran .* slow")
	}
}

func TestLateLeaseFailsDespiteSkew(t *testing.T) {
	machines.Thorough(t)
	t.Parallel()
	work := beginsAt(time.Minute, lease{allowance: 20 * time.Millisecond}.work)
	r := check(t, sim.Service().Skew(250*time.Millisecond), 0, work)
	r.fails(t, "^two-holders", "Cause: the clock of A ran 0.502 % fast from ", `!Skew\(0\)`)
}
