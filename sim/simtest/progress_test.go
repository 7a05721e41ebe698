package simtest

import (
	"testing"

	"driftlock/internal/harness/judge"
	"driftlock/internal/harness/ledger"
	"driftlock/internal/harness/progress"
)

func TestProgressCountsTheLedger(t *testing.T) {
	entries := []*ledger.Entry{{State: ledger.Tried}, {State: ledger.Measured}, {State: ledger.Skipped}, {}}
	covered := &judge.Coverage{Ledger: &ledger.Ledger{Entries: entries}, Aimed: 20}
	want := progress.Stage{Text: "2 of 3 aimed faults and margins are done, in 20 runs", RunsLeft: 10 + 100}
	if got := searchStage(covered, 0, budget{least: 100}, 0); got != want {
		t.Errorf("the stage is %+v, want %+v", got, want)
	}
}
