package aim

import (
	"testing"

	"driftlock/sim/internal/check/coverage/ledger"
	"driftlock/sim/internal/outcome/target"
)

func TestVariantThatTimeCutsIsNotRedundant(t *testing.T) {
	for why, want := range map[ledger.Reason]bool{ledger.OutOfTime: false, ledger.NoDeadline: false, ledger.NoTrace: true} {
		for _, d := range []difference{similarName, otherInputs} {
			v := &workVariant{WorkKind: target.WorkKind{IsExact: true}, difference: d}
			own := []*ledger.Entry{{Subject: ledger.Work, State: ledger.Skipped, Reason: why}}
			if got := new(Strategy).isRedundant(v, own); got != want {
				t.Errorf("reason %d, difference %d: got %v", why, d, got)
			}
		}
	}
}
