package simtest_test

import (
	"strings"
	"testing"
	"time"

	"driftlock/internal/testkit"
	"driftlock/internal/testkit/machines"
	"driftlock/sim"
	"driftlock/sim/internal/advise"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/report"
	"driftlock/sim/internal/shrink"
)

// TestOwnFrames: a printed stack contains only the code of the workload, from where it
// panicked.
func TestOwnFrames(t *testing.T) {
	t.Parallel()
	x := newJudge(t, func(p *sim.Process) { index(nil) })
	f := x.Try(sim.Generate(sim.Drift(0), 1), judge.How{})
	_, stack, _ := strings.Cut(report.Of(f, "", nil), "Stack:")
	lines := strings.Split(strings.TrimSpace(stack), "\n")
	if len(lines) != 4 || !strings.HasSuffix(lines[0], ".index") || !strings.HasSuffix(lines[2], ".TestOwnFrames.func1") {
		t.Errorf("%q of\n%s", lines, f.Panic.Stack)
	}
	if !strings.Contains(f.Label(), "panic_test.go:") {
		t.Error(f.Label())
	}
}

//go:noinline
func index(list []int) int { return list[len(list)] }

// TestPanicsAreNotMixedUp: in the smaller scenario, the code panics in the same line.
func TestPanicsAreNotMixedUp(t *testing.T) {
	machines.Thorough(t)
	testkit.Slow(t)
	t.Parallel()
	x := newJudge(t, func(p *sim.Process) {
		switch p.Sleep(time.Second); p.Transport().Len() {
		case 6:
			panic("six")
		case 3:
			panic("three")
		}
	})
	sc := sim.Generate(sim.Drift(0).Nodes(6, 6).Clients(3, 3), 1)
	small, _ := advise.New(x).ShrinkWithin(t.Context(), space.Space(sim.Space{}), x.Try(sc, judge.How{}))
	if len(small.Nodes) != 6 || len(small.Clients) != 1 {
		t.Errorf("%s left", shrink.SizeOf(small))
	}
	if f := x.Try(small, judge.How{}); f.Panic == nil || f.Panic.Value != "six" {
		t.Errorf("it does not fail, or in another way: %+v", f)
	}
}
