package sim_test

import (
	"fmt"
	"math"
	"reflect"
	"strings"
	"testing"

	"driftlock/internal/lock/factor"
	"driftlock/sim"
	"driftlock/sim/scenario"

	"pgregory.net/rapid"
)

func TestFactorIsTheLocks(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		f := rapid.Float64Range(0, 0.5).Draw(rt, "factor")
		text := sim.Generate(sim.Service().Factor(f), 1).Lock.Factor
		if got, err := scenario.FactorPPB(text); err != nil || got != factor.PerBillion(f) {
			rt.Fatalf("the scenario has %s (%v), and the lock %d ppb", text, err, factor.PerBillion(f))
		}
	})
}

func TestFactorOutOfRange(t *testing.T) {
	for _, f := range []float64{-1e-20, -0.01, 1, math.Inf(1), math.NaN()} {
		if err := sim.Tame().Factor(f).Check(); !strings.Contains(fmt.Sprint(err), "must be from 0 to below 1") {
			t.Errorf("Factor(%v): got the error %v", f, err)
		}
	}
}

func TestEmptyListOfClasses(t *testing.T) {
	for call, space := range map[string]sim.Space{
		"With()":    sim.Tame().With().With(scenario.Pause),
		"Without()": sim.Tame().Without().Calm(),
	} {
		if err := space.Check(); !strings.Contains(fmt.Sprint(err), call+" names no class of faults") {
			t.Errorf("%s: got the error %v", call, err)
		}
	}
}

func TestSameSpaceInTwoSpellings(t *testing.T) {
	tame, tenth := sim.Tame(), 0.1
	for name, pair := range map[string][2]sim.Space{
		"a float":        {tame.Factor(0.01), tame.Factor("0.01")},
		"a small float":  {tame.Factor(2e-6), tame.Factor("0.000002")},
		"an inexact sum": {tame.Factor(tenth + 0.2), tame.Factor("0.3")},
		"zero":           {tame.Factor(0), tame.Factor("0")},
		"With":           {tame.With("pause", "crash"), tame.With("pause").With("crash")},
		"Without":        {tame.Without("loss", "pause"), tame.Without("loss").Without("pause")},
	} {
		if !reflect.DeepEqual(pair[0], pair[1]) {
			t.Errorf("%s: got %#v, want %#v", name, pair[0], pair[1])
		}
	}
}
