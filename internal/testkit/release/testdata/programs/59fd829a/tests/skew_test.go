package tests

// These tests take p.Clock() for true time in a space with Skew, and mix its readings with those of package time.

import (
	"context"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"

	"pgregory.net/rapid"
)

var (
	skewed = sim.Service().TTL(ttl).Drift(200 * clock.PPM).Without("rate").Skew(500 * ms)
	tight  = sim.Service().TTL(ttl).Durable().Drift(100 * clock.PPM).Without("rate").Skew(time.Second)
)

func property(t *testing.T, space sim.Space, w sim.Workload) {
	rapid.Check(t, func(rt *rapid.T) { simtest.Run(t, rt, simtest.Scenarios(space).Draw(rt, "scenario"), w) })
}

// Without drift, the readings of all machines put the grants in order.
func TestCorrectCommonTime(t *testing.T) {
	property(t, sim.Service().TTL(ttl).Durable().Drift(0).Without("rate").Skew(500*ms), func(p *sim.Process) {
		last := sim.Shared(p, "last", func() *time.Time { return new(time.Time) })
		rdb := simredis.Client(p, "A")
		for n := 0; n < 3 && p.Sleep(300*ms) == nil; n++ {
			if rdb.SetNX(p.Context(), "k", p.Name(), 100*ms).Val() {
				now := p.Clock().Now()
				if now.Before(*last) {
					p.Fatalf("the history is out of order")
				}
				*last = now
			}
		}
	})
}

func TestCorrectHoldsByPackageTime(t *testing.T) { property(t, tight, hold(ttl-200*ms, packageTime)) }

func TestCorrectCheckByPackageTime(t *testing.T) {
	simtest.Check(t, tight, hold(ttl-200*ms, packageTime))
}

func TestCorrectSinceOfInjectedTime(t *testing.T) {
	property(t, tight, func(p *sim.Process) {
		rdb := simredis.Client(p, "A")
		start := p.Clock().Now()
		if rdb.SetNX(p.Context(), "k", p.Name(), ttl).Val() && time.Since(start) < ttl-200*ms {
			defer p.Critical("k")()
			for time.Since(start) < ttl-300*ms && p.Sleep(50*ms) == nil {
			}
		}
	})
}

// The run begins at the first instant of a month, and no reading is earlier.
func TestCorrectDate(t *testing.T) {
	march := time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)
	property(t, sim.Service().TTL(ttl).Date(march).Skew(500*ms), func(p *sim.Process) {
		defer p.Critical(p.Name())()
		simredis.Client(p, "A").Set(p.Context(), "k", 1, 0)
		if got := p.Clock().Now().UTC().Format("2006-01"); got != "2026-03" {
			p.Fatalf("the month is %s", got)
		}
	})
}

func TestCorrectDeadlineFromValidUntil(t *testing.T) {
	property(t, skewed.Durable(), func(p *sim.Process) {
		lock := p.Lock()
		for n := 0; n < 2 && p.Sleep(300*ms) == nil; {
			token, err := lock.TryAcquire(p.Context(), "k", ttl)
			if err != nil {
				continue
			}
			n++
			ctx, cancel := context.WithDeadline(p.Context(), token.ValidUntil())
			if ctx.Err() == nil {
				leave := p.Critical("k")
				<-ctx.Done()
				leave()
			}
			cancel()
			p.Sleep(3 * time.Second)
		}
	})
}

// UTC strips the monotonic reading from the deadline.
func TestCorrectHoldsInUTC(t *testing.T) {
	if simtest.OnMachines() {
		t.Skip("in full simulation, such a deadline is a time of the wall clock")
	}
	simtest.Check(t, skewed, func(p *sim.Process) {
		rdb := simredis.Client(p, "A")
		deadline := p.Clock().Now().UTC().Add(ttl - 200*ms)
		if rdb.SetNX(p.Context(), "k", p.Name(), ttl).Val() && p.Clock().Now().Before(deadline) {
			p.Holds("k", deadline)
			defer p.Drops("k")
			p.Sleep(p.Clock().Until(deadline) + time.Second)
		}
	})
}
