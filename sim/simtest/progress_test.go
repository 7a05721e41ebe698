package simtest

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"driftlock/internal/harness/judge"
	"driftlock/sim"
)

func TestLongSearchShowsItsProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lines []string
		p := newProgress(t, &judge.Coverage{})
		p.print = func(line string) { lines = append(lines, line) }
		for range 15 {
			time.Sleep(time.Second)
			p.covered.Runs++
			p.beforeRun(sim.Scenario{})
		}
		p.found("two-holders in scenario 16\nand more")
		p.beforeRun(sim.Scenario{})
		if want := []string{
			"still searching after 10s: 0 aimed runs and 10 random scenarios have passed",
			"still searching after 15s: shrinking and explaining: two-holders in scenario 16",
		}; !slices.Equal(lines, want) {
			t.Errorf("it prints %q, want %q", lines, want)
		}
	})
}
