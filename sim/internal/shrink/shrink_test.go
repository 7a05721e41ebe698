package shrink_test

import (
	"context"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/internal/shrink"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

const (
	ms  = clock.Duration(time.Millisecond)
	sec = clock.Duration(time.Second)
)

// raced reports whether the race detector slows everything down.
func raced() bool {
	info, _ := debug.ReadBuildInfo()
	return slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"})
}

// checkShrunk checks that a scenario that was made smaller is valid, breaks the promise,
// expects what it does, is not larger than before, can't be made smaller still, and breaks no
// assumption that the first one kept.
func checkShrunk(t *testing.T, was, small scenario.Scenario, keep scenario.Invariant) {
	t.Helper()
	text := small.AppendJSON(nil)
	read, err := scenario.Parse("small.json", text)
	if err != nil || string(read.AppendJSON(nil)) != string(text) {
		t.Fatalf("does not read back: %v\n%s", err, text)
	}
	v, err := outcome.Test(small)
	if err != nil {
		t.Fatal(err)
	}
	if how := v.Mismatch(small.Expect); !slices.Contains(v.Broken(), keep) || len(how) > 0 {
		t.Errorf("breaks %v, and %v:\n%s", v.Broken(), how, text)
	}
	for _, u := range v.Unmet {
		if !slices.ContainsFunc(invariants.Assumptions(&was), func(w invariants.Assumption) bool { return w == u }) {
			t.Errorf("breaks %v, which the first scenario did not", u)
		}
	}
	if len(small.Nodes) > len(was.Nodes) || len(small.Clients) > len(was.Clients) || len(small.Faults) > len(was.Faults) || small.Until > was.Until {
		t.Errorf("%s and %v from %s and %v", shrink.SizeOf(small), small.Until, shrink.SizeOf(was), was.Until)
	}
	if inTime(t, was, keep) && !inTime(t, small, keep) {
		t.Errorf("the run ends at %v, before the break does:\n%s", small.Until, text)
	}
	if again, err := shrink.Violation(t.Context(), space.Space{}, small, keep); err != nil || shrink.SizeOf(again) != shrink.SizeOf(small) || len(again.AppendJSON(nil)) > len(text)+20 {
		t.Errorf("shrinks further: %v\n%s\n%s", err, text, again.AppendJSON(nil))
	}
}

// inTime reports whether a violation of the promise ends before the run.
func inTime(t *testing.T, sc scenario.Scenario, keep scenario.Invariant) bool {
	t.Helper()
	v, err := outcome.Test(sc)
	if err != nil {
		t.Fatal(err)
	}
	return slices.ContainsFunc(v.Violations, func(x invariants.Violation) bool { return x.Invariant == keep && x.End() <= int64(sc.Until) })
}

// TestShrinkCatalogue shrinks every scenario of the catalogue, for each promise that it breaks.
func TestShrinkCatalogue(t *testing.T) {
	testkit.Thorough(t)
	t.Parallel()
	files, err := filepath.Glob("../generate/catalog/*.json")
	if err != nil || len(files) == 0 {
		t.Fatal(files, err)
	}
	for i, file := range files {
		if raced() && i%10 != 0 {
			continue
		}
		sc, err := scenario.Load(file)
		if err != nil {
			t.Fatal(err)
		}
		v, err := outcome.Test(sc)
		if err != nil {
			t.Fatal(err)
		}
		for _, keep := range v.Broken() {
			t.Run(sc.Name+"/"+keep.String(), func(t *testing.T) {
				t.Parallel()
				small, err := shrink.Violation(t.Context(), space.Space{}, sc, keep)
				if err != nil {
					t.Fatal(err)
				}
				checkShrunk(t, sc, small, keep)
			})
		}
	}
}

// TestShrinkKeepsABug: if no assumption excuses a violation, none does in the smaller scenario
// either.
func TestShrinkKeepsABug(t *testing.T) {
	t.Parallel()
	for flaw, keep := range map[string]scenario.Invariant{"drift-added": scenario.TrustedTooLong, "half-quorum": scenario.TrustedTooLong, "release-without-compare": scenario.WrongOwner} {
		t.Run(flaw, func(t *testing.T) {
			t.Parallel()
			for seed := range uint64(5000) {
				sc := space.Generate(space.DriftCovered().VaryLock().Without("loss"), seed)
				sc.Lock.Kind, sc.Lock.Flaws = scenario.KindFlawed, []string{"lockstep-retry", flaw, "anchor-at-first-try"}
				v, err := outcome.Test(sc)
				if err != nil {
					t.Fatal(err)
				}
				if !slices.ContainsFunc(v.Bugs(), func(x invariants.Violation) bool { return x.Invariant == keep }) {
					continue
				}
				small, err := shrink.Violation(t.Context(), space.Space{}, sc, keep)
				if err != nil {
					t.Fatal(err)
				}
				checkShrunk(t, sc, small, keep)
				if u := invariants.Assumptions(&small); len(u) > 0 || len(small.Lock.Flaws) != 1 {
					t.Errorf("seed %d: assumptions not kept: %v; flaws %v\n%s", seed, u, small.Lock.Flaws, small.AppendJSON(nil))
				}
				return
			}
			t.Error("no break in 5000 seeds")
		})
	}
}

// TestShrinkCode shrinks a scenario whose clients run code. Scenarios in which the code panics
// are passed over.
func TestShrinkCode(t *testing.T) {
	t.Parallel()
	work := world.Do(func(p *world.Process) {
		if p.Transport().Len() < 3 {
			panic("less than three nodes")
		}
		if p.Client() != "c1" {
			return
		}
		if _, err := p.Lock().Acquire(p.Context(), "k", 10*time.Second); err == nil {
			p.Sleep(10 * time.Second)
		}
	})
	sc := scenario.Plain(4, 7)
	sc.Network.Cuts = []network.Cut{{From: []string{"c1"}, To: []string{"E", "F", "G"}}}
	sc.Faults = []scenario.Fault{{Kind: "flush", On: "A", At: 3 * sec}, {Kind: "pause", On: "B", At: 5 * sec, For: ms}, {Kind: "step", On: "c2", At: sec, By: sec}}
	small, err := shrink.Violation(t.Context(), space.Space{}, sc, scenario.TrustedTooLong, work)
	if err != nil {
		t.Fatal(err)
	}
	if len(small.Nodes) != 3 || len(small.Clients) != 1 || len(small.Faults) != 1 || small.Until < 9898*ms || small.Until > 11*sec {
		t.Errorf("%s and %v left", shrink.SizeOf(small), small.Until)
	}
	v, err := outcome.Test(small, work)
	if err != nil || len(v.Mismatch(small.Expect)) > 0 {
		t.Errorf("%v %v", err, v.Mismatch(small.Expect))
	}
}

func TestShrinkErrors(t *testing.T) {
	t.Parallel()
	held, bad, broken := scenario.Plain(1, 3), scenario.Plain(1, 3), scenario.Plain(1, 3)
	bad.Until = 0
	broken.Clients[0].Clock.Rate = clock.Ratio(9, 10)
	broken.Clients[0].Steps = broken.Clients[0].Steps[:1]
	n := 0
	unsteady := world.Do(func(p *world.Process) {
		if n++; n == 1 {
			p.Lock().Acquire(p.Context(), "k", 10*time.Second)
		}
	})
	for _, c := range []struct {
		sc   scenario.Scenario
		opts []world.Option
		want string
	}{
		{held, nil, "does not break trusted-too-long"},
		{bad, nil, "until"},
		{broken, []world.Option{unsteady}, "two runs of one scenario differ"},
	} {
		if _, err := shrink.Violation(t.Context(), space.Space{}, c.sc, scenario.TrustedTooLong, c.opts...); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%v, want %q", err, c.want)
		}
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	got, err := shrink.Violation(ended, space.Space{}, broken, scenario.TrustedTooLong)
	if err != nil || shrink.SizeOf(got) != shrink.SizeOf(broken) || got.Expect == nil {
		t.Errorf("a context that has ended: %s, %v", shrink.SizeOf(got), err)
	}
}
