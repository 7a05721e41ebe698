package simtest

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"driftlock/internal/harness/judge"
	"driftlock/internal/harness/ledger"
	"driftlock/sim"
)

func TestLongSearchShowsItsProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lines []string
		p := newProgress(t, &judge.Coverage{}, false)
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

func TestProgressCountsTheLedger(t *testing.T) {
	var line string
	ledger := &ledger.Ledger{Entries: []*ledger.Entry{{State: ledger.Tried}, {State: ledger.Measured}, {State: ledger.Skipped}, {}}}
	p := &progress{print: func(text string) { line = text }, covered: &judge.Coverage{Ledger: ledger}, began: time.Now()}
	p.hasWorkers = true
	p.beforeRun(sim.Scenario{})
	if want := "in this process alone, 2 of 3 aimed faults and margins are done"; !strings.Contains(line, want) {
		t.Errorf("it prints %q, want %q", line, want)
	}
}
