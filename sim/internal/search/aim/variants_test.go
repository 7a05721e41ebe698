package aim

import (
	"testing"

	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/outcome/target"
)

func TestVariantThatTimeCutsIsNotRedundant(t *testing.T) {
	for why, want := range map[searchplan.Reason]bool{searchplan.OutOfTime: false, searchplan.NoDeadline: false, searchplan.NoTrace: true} {
		for _, d := range []difference{similarName, otherInputs} {
			v := &workVariant{WorkKind: target.WorkKind{IsExact: true}, difference: d}
			own := []*searchplan.Entry{{Subject: searchplan.Work, State: searchplan.Skipped, Reason: why}}
			if got := (&marginPlanner{agenda: &agenda{Plan: new(searchplan.Plan)}}).isRedundant(v, own); got != want {
				t.Errorf("reason %d, difference %d: got %v", why, d, got)
			}
		}
	}
}
