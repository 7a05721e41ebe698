package check_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit/machines"
	"driftlock/sim"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/judge"
	"driftlock/sim/scenario"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
)

// leasesUntil takes a lease of 10 s once, and works until the context of withDeadline ends.
func leasesUntil(withDeadline func(*sim.Process) (context.Context, context.CancelFunc)) sim.Workload {
	return func(p *sim.Process) {
		rdb := simredis.Client(p, "A")
		for p.Sleep(time.Second) == nil {
			ctx, cancel := withDeadline(p)
			defer cancel()
			if rdb.SetNX(ctx, "lease", time.Now().UnixNano(), 10*time.Second).Val() && ctx.Err() == nil {
				defer p.Critical("job")()
				<-ctx.Done()
				return
			}
		}
	}
}

func TestCodeThatMixesClocksIsNotBlamed(t *testing.T) {
	mixes := leasesUntil(func(p *sim.Process) (context.Context, context.CancelFunc) {
		return context.WithDeadline(p.Context(), p.Clock().Now().Add(9*time.Second))
	})
	if result := check(t, sim.Service(), 50, mixes); simtest.OnMachines() {
		result.passes(t)
	} else {
		result.fails(t, "the code needs full simulation", "!two-holders")
	}
}

func TestDeadlineOfATokenInPackageContextIsNotBlamed(t *testing.T) {
	sc := scenario.Plain(2, 1)
	sc.Clients[0].ProgramClock, sc.Clients[0].Clock.Offset, sc.Clients[1].Start = scenario.Wall, 60*minute, 2*second
	o := newJudge(t, func(p *sim.Process) {
		token, _ := p.Lock().Acquire(p.Context(), "k", time.Second)
		ctx, cancel := context.WithDeadline(p.Context(), token.ValidUntil())
		defer cancel()
		for range 4 {
			p.Resource("stock").Write(ctx)
			p.Sleep(time.Second)
		}
	}).Rule(sc, judge.Aimed, judge.How{}).Final
	needsImport := !simtest.OnMachines()
	if o.Failed() != needsImport || errors.Is(o.Err, judge.ErrMixedClocks) != needsImport {
		t.Errorf("failed: %v, with %v", o.Failed(), o.Err)
	}
}

// This code also reads both clocks, but compares neither with the other.
func TestCodeThatKeepsClocksApartIsBlamed(t *testing.T) {
	machines.Thorough(t)
	overstays := leasesUntil(func(p *sim.Process) (context.Context, context.CancelFunc) {
		return clock.WithTimeout(p.Context(), p.Clock(), p.Clock().Until(p.Clock().Now().Add(12*time.Second)))
	})
	check(t, sim.Service(), 50, overstays).fails(t, "two-holders", "!needs full simulation")
}

// The experiment changes the offset of each clock, and so the readings of a program that lives on its wall clock.
func TestLockOnAWallClockMixesNoClocks(t *testing.T) {
	sc := scenario.Plain(1, 1)
	sc.Clients[0].ProgramClock = scenario.Wall
	j := newJudge(t, func(p *sim.Process) {
		p.Lock().Acquire(p.Context(), "k", time.Second)
		p.Holds("endless", time.Time{})
	})
	if j.MixesClocks(sc) {
		t.Error("the code is said to mix clocks")
	}
}

func TestClockIsTheBoottimeOfItsMachine(t *testing.T) {
	sc := scenario.Plain(1, 1)
	sc.Clients[0].Clock.Offset = minute
	sc.Faults = []scenario.Fault{
		{Kind: fault.Step, On: "c1", At: second, By: -20 * second},
		{Kind: fault.Suspend, On: "c1", At: 2 * second, For: 5 * second},
	}
	var aheadBefore, aheadAfter, elapsed, byDates time.Duration
	newJudge(t, func(p *sim.Process) {
		c, wall := p.Clock(), p.WallClock()
		start := c.Now()
		aheadBefore = start.UTC().Sub(wall.Now().UTC())
		p.Sleep(10 * time.Second)
		aheadAfter = c.Now().UTC().Sub(wall.Now().UTC())
		elapsed, byDates = c.Since(start), c.Now().UTC().Sub(start.UTC())
	}).Try(sc, judge.How{})
	if aheadBefore != 0 || aheadAfter != 5*time.Second {
		t.Errorf("it is %v ahead of the wall clock at first, and %v after a suspend of 5s", aheadBefore, aheadAfter)
	}
	if elapsed != 10*time.Second || byDates != -5*time.Second {
		t.Errorf("%v have passed, and %v by its dates", elapsed, byDates)
	}
}
