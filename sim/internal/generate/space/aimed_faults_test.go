package space

import (
	"testing"

	"driftlock/sim/scenario"
)

func TestAdmitKeepsToTheSpace(t *testing.T) {
	crash := scenario.Aimed{Kind: scenario.CrashAfter, On: "c1", Call: scenario.CallWrite, Nth: 1}
	admits := func(sp Space) bool {
		_, ok := Admit(sp, Draw(sp, Seeded(1)), crash, 0)
		return ok
	}
	if !admits(Service()) {
		t.Error("a service can't have a crash")
	}
	if admits(Service().Without("death")) {
		t.Error("a space without deaths can have a crash")
	}
}
