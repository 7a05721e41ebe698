package shrink_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit"
	"driftlock/redlock"
	"driftlock/sim/internal/base/lockbug"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/internal/shrink"
	"driftlock/sim/scenario"
)

// shortMarks is the lock with a bug of OncePerTick: the mark of a tick lives for a sixth of its time.
type shortMarks struct{ redlock.Locker }

func (l shortMarks) TryAcquire(ctx context.Context, key string, ttl time.Duration) (redlock.Token, error) {
	if strings.Contains(key, "@") {
		ttl /= 6
	}
	return l.Locker.TryAcquire(ctx, key, ttl)
}

// Whatever bug is planted in the lock, shrinking leaves a scenario in which nothing excuses it, and which the correct
// lock passes.
func TestShrunkBugsAreNotExcused(t *testing.T) {
	testkit.Thorough(t)
	withShortMarks := world.LockedBy(func(p *world.Process) redlock.Locker { return shortMarks{p.Lock()} })
	bugs := []plantedBug{
		{name: "short marks", space: space.Schedules().VaryLock(), options: []world.Option{withShortMarks}},
		{name: lockbug.DriftAdded, space: space.Tame().VaryLock(), isFlaw: true},
		{name: lockbug.HalfQuorum, space: space.Tame().VaryLock(), isFlaw: true},
		{name: lockbug.ReleaseWithoutCompare, space: space.Faulty().VaryLock(), isFlaw: true},
	}
	for _, bug := range bugs {
		t.Run(bug.name, func(t *testing.T) {
			t.Parallel()
			for n := range shrunkBugs(bug) {
				bug.checkShrinking(t, n*seedsTried)
			}
		})
	}
}

// shrunkBugs returns how many failures of a bug are shrunk. Only a tick that ran twice has an excuse of its own.
func shrunkBugs(bug plantedBug) uint64 {
	if testkit.IsLong() {
		return 200
	}
	if bug.isFlaw {
		return 3
	}
	return 20
}

const seedsTried = 2000

type plantedBug struct {
	name    string
	space   space.Space
	isFlaw  bool // of package buggylock
	options []world.Option
}

// checkShrinking shrinks the first scenario from a seed on that fails only because of the bug.
func (bug plantedBug) checkShrinking(t *testing.T, first uint64) {
	for n := range uint64(seedsTried) {
		sc := space.Generate(bug.space, first+n)
		if bug.isFlaw {
			sc.Lock.Kind, sc.Lock.Flaws = scenario.KindFlawed, []string{bug.name}
		}
		v := verdictOf(t, sc, bug.options...)
		if len(v.Bugs()) == 0 || !verdictOf(t, withCorrectLock(sc)).OK() {
			continue
		}
		keep := v.Worst().Invariant
		small, err := shrink.Violation(t.Context(), space.Space{}, sc, keep, bug.options...)
		if err != nil {
			t.Fatal(err)
		}
		isKept := func(x invariants.Violation) bool { return x.Invariant == keep }
		if !slices.ContainsFunc(verdictOf(t, small, bug.options...).Bugs(), isKept) {
			t.Errorf("%s shrinks to a violation that is excused:\n%s", sc.Name, small.AppendJSON(nil))
		}
		correct := verdictOf(t, withCorrectLock(small))
		hadExcused := len(v.Bugs()) < len(v.Violations) // shrinking may then keep such a one, which any lock shows
		if len(correct.Bugs()) > 0 || !correct.OK() && !hadExcused {
			t.Errorf("%s shrinks to a scenario that the correct lock fails: %v\n%s", sc.Name, correct.Err(), small.AppendJSON(nil))
		}
		return
	}
	t.Errorf("none of %d seeds from %d on shows the bug", seedsTried, first)
}

func withCorrectLock(sc scenario.Scenario) scenario.Scenario {
	sc.Lock.Kind, sc.Lock.Flaws = "", nil
	return sc
}

func verdictOf(t *testing.T, sc scenario.Scenario, options ...world.Option) invariants.Verdict {
	t.Helper()
	v, err := outcome.Test(sc, options...)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// A report must not blame a lock that nobody runs, such as one without its wait after a restart.
func TestShrinkingKeepsTheDefaultsOfProduction(t *testing.T) {
	sc := scenario.Plain(2, 1)
	sc.Drift("c1", -5*clock.Percent)
	sc.Crash("A", 20*time.Second, 2*time.Second)
	small, err := shrink.Violation(t.Context(), space.Tame().Nodes(1, 1), sc, scenario.TrustedTooLong)
	if err != nil {
		t.Fatal(err)
	}
	l := small.Lock
	if !l.DefaultTimeouts || l.GiveUp != sc.Lock.GiveUp || l.Retry != sc.Lock.Retry || !small.Nodes[0].TellsStart {
		t.Errorf("shrinking has changed the lock:\n%s", small.AppendJSON(nil))
	}
}
