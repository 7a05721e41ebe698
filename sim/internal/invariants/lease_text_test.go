package invariants

import (
	"strings"
	"testing"

	"driftlock/clock"
	"driftlock/sim/internal/history"
	"driftlock/sim/scenario"
)

func wantViolationText(t *testing.T, h testHistory, invariant scenario.Invariant, want string) {
	t.Helper()
	text := ""
	for _, x := range Check(h.History).Violations {
		if x.Invariant == invariant {
			text += x.Text + "."
		}
	}
	if !strings.Contains(text, want) {
		t.Errorf("%v says %q, want %q in it", invariant, text, want)
	}
}

// The key of c1 expires at 100 ms, since no extension reaches the server. c2 gets the lock at 150 ms.
func TestViolationNamesTheExtensionBeforeIt(t *testing.T) {
	t.Parallel()
	h := newHistory(2, 1)
	h.grants(0, 0, "x", 100, 90*milli, 0)
	for _, at := range []int64{40, 80, 120} {
		h.event(at*milli, history.Extended, 0, "x", (at+90)*milli)
	}
	h.grants(150*milli, 1, "y", 100, 230*milli, 0)
	h.event(160*milli, history.Extended, 0, "x", 250*milli)
	h.event(170*milli, history.Extended, 1, "y", 240*milli)
	wantViolationText(t, h, scenario.TrustedTooLong, "(extended at 80ms)")
	wantViolationText(t, h, scenario.TwoHolders, "(extended at 120ms), and c2 from A at 150ms.")
}

func TestViolationThatTheEndOfTheRunCutsShort(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		releases int64 // the run ends at 160 ms, and the deadline is at 200 ms
		want     string
	}{{150, "50ms"}, {160, "at least 60ms"}, {210, "100ms"}} {
		h := newHistory(2, 1)
		h.Scenario.Until = clock.Duration(160 * milli)
		h.grants(0, 0, "x", 100, 200*milli, 0)
		h.grants(100*milli, 1, "y", 500, 500*milli, 0)
		h.event(c.releases*milli, history.Releasing, 0, "x", 0)
		wantViolationText(t, h, scenario.TrustedTooLong, ", "+c.want+" too long")
		wantViolationText(t, h, scenario.TwoHolders, "for "+c.want+",")
	}
}
