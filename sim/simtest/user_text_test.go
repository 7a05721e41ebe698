package simtest_test

import (
	"strings"
	"testing"

	"driftlock/internal/testkit/child"
	"driftlock/sim"
	"driftlock/sim/simtest"

	"pgregory.net/rapid"
)

func TestMessageOfAnAssertionStaysText(t *testing.T) {
	out := child.Fails(t, func() {
		t.Chdir(t.TempDir())
		rapid.Check(t, func(rt *rapid.T) {
			simtest.Run(t, rt, simtest.Scenarios(sim.Tame()).Draw(rt, "scenario"), func(p *sim.Process) {
				p.Fatalf("\x1b[35mdiff:\n\t-want\n::notice::a")
			})
		})
	}, `\\x1b\[35mdiff: -want \\::notice::a`, `! ::notice`, "!\x1b")
	if !child.Is() && !strings.Contains(out, "\t-want\n") {
		t.Errorf("the message has lost its layout:\n%s", out)
	}
}
