package aim

import (
	"testing"

	"driftlock/internal/harness/ledger"
	"driftlock/internal/harness/target"
)

func TestSiblingThatTimeCutsStaysInLedger(t *testing.T) {
	for why, want := range map[ledger.Reason]int{ledger.OutOfTime: 1, ledger.NoDeadline: 1, ledger.NoTrace: 0} {
		for sample := range 2 {
			s, kind := new(Search), target.WorkKind{IsSibling: true, Sample: sample}
			own := []*ledger.Entry{s.Ledger.Add(&ledger.Entry{Subject: ledger.Work, State: ledger.Skipped, Reason: why})}
			s.dropRedundantSample(kind, own)
			s.dropUnmeasuredSibling(kind, own)
			if got := len(s.Entries); got != want {
				t.Errorf("reason %d, sample %d: %d entries, want %d", why, sample, got, want)
			}
		}
	}
}
