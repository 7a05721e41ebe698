package simtest_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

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

// Some CI systems look for their commands anywhere in a line, so the quotes around a key do not help.
func TestTraceAndMomentStayText(t *testing.T) {
	child.Fails(t, func() {
		t.Setenv("DRIFTLOCK_TRACE", "1")
		t.Setenv("DRIFTLOCK_AT", "1s")
		file := filepath.Join(t.TempDir(), "scenario.json")
		text := `{"version": 1, "until": "5s", "lock": {"ttl": "10s"}, "nodes": [{"name": "A"}], "clients": [{"name": "c1"}],
			"network": {"request": {"delay": {"min": "1ms"}}}}`
		if err := os.WriteFile(file, []byte(text), 0o666); err != nil {
			t.Fatal(err)
		}
		simtest.Replay(t, file, func(p *sim.Process) {
			p.Logf("##[error]log")
			p.Lock().Acquire(p.Context(), "##[error]key", time.Minute)
			p.Sleep(2 * time.Second)
			p.Fatalf("wrong")
		})
	}, `logs: #\\u0023\[error\]log`, `Keys: A has "#\\u0023\[error\]key"`, `!##\[`)
}
