package shop

import (
	"cmp"
	"os"
	"strconv"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest"

	"pgregory.net/rapid"
)

// These tests fail until the variable FACTOR raises their drift factor, or PPM lowers their drift.

func factor() string { return cmp.Or(os.Getenv("FACTOR"), "0.01") }

func drift() clock.Drift {
	ppm, _ := strconv.Atoi(cmp.Or(os.Getenv("PPM"), "10000"))
	return clock.Drift(ppm) * clock.PPM
}

func holdsToTheEnd(p *sim.Process) {
	lock := p.Lock()
	if token, err := lock.Acquire(p.Context(), "k", 10*time.Second); err == nil {
		p.Sleep(token.Remaining())
		lock.Release(p.Context(), "k", token)
	}
}

func driftSpace() sim.Space {
	f, _ := strconv.ParseFloat(factor(), 64)
	return sim.Drift(drift()).TTL(10 * time.Second).Factor(f)
}

func propertyOfDrift(t *testing.T, w sim.Workload) func(*rapid.T) {
	space := driftSpace()
	return func(rt *rapid.T) { simtest.Run(t, rt, simtest.Scenarios(space).Draw(rt, "scenario"), w) }
}

func TestSettingOfSteps(t *testing.T) { simtest.Property(t, propertyOfDrift(t, nil)) }

func TestSettingOfWorkload(t *testing.T) { simtest.Property(t, propertyOfDrift(t, holdsToTheEnd)) }

func TestSettingUnderRapid(t *testing.T) { rapid.Check(t, propertyOfDrift(t, holdsToTheEnd)) }

func TestSettingOfCheckedSteps(t *testing.T) { simtest.Check(t, driftSpace(), nil) }

func TestSettingOfCheckedWorkload(t *testing.T) { simtest.Check(t, driftSpace(), holdsToTheEnd) }

func TestSettingByHand(t *testing.T) {
	sc := scenario.Plain(1, 1)
	sc.Lock.Factor = factor()
	sc.Drift("c1", -drift())
	sc.Drift("A", drift())
	simtest.Run(t, nil, sc, holdsToTheEnd)
}
