package findcause

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/scenario"
)

func verdictOf(t *testing.T, sc scenario.Scenario) invariants.Verdict {
	t.Helper()
	v, err := outcome.Test(sc)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// In random scenarios, the causes alone bring the violation about, and none begins after it.
func TestCausesAreEnoughAndEarlier(t *testing.T) {
	testkit.Thorough(t)
	t.Parallel()
	count := 20
	if os.Getenv("DRIFTLOCK_LONG") == "1" {
		count = 300
	}
	for seed, explained := uint64(1), 0; explained < count; seed++ {
		sc := space.Generate(space.Faulty(), seed)
		v := verdictOf(t, sc)
		if v.OK() {
			continue
		}
		explained++
		why := Why(sc, v)
		worst, cause := v.Worst(), why.Cause()
		others := slices.DeleteFunc(deviations(sc), func(c change) bool {
			if strings.Contains(cause, c.text) && int64(c.at) > worst.At {
				t.Errorf("seed %d: %q comes after %q", seed, c.text, worst.Text)
			}
			isCause := func(text string) bool { return strings.HasPrefix(text, c.text) } // a substitute may follow it
			return slices.ContainsFunc(why.Causes, isCause) || c.isUsual()
		})
		again := outcome.Outcome{Blamed: verdictOf(t, without(sc, others))}
		if _, found := (outcome.Outcome{}).FailingBy(worst).RecursAt(&again); !found {
			t.Errorf("seed %d: %q is not enough for %q", seed, cause, worst.Text)
		}
	}
}

// A rival's slow clock can decide when it asks, but it doesn't make the holder overstay.
func TestOnlyTheOverstayingClockHasAnEffect(t *testing.T) {
	sc := scenario.Plain(2, 3)
	sc.Drift("c1", -3*clock.Percent)
	sc.Drift("c2", -2*clock.Percent)
	sc.Drift("A", clock.PPM)
	sc.Start("c2", time.Second)
	f := failure{Verdict: verdictOf(t, sc)}
	var got []string
	for _, c := range clocks(sc) {
		if f.isOfOverstayedLease(sc, c) {
			got = append(got, c.machines...)
		}
	}
	if want := []string{"A", "c1"}; !slices.Equal(got, want) {
		t.Errorf("the clocks of %v have an effect, want %v", got, want)
	}
}
