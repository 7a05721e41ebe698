package target

import (
	"testing"

	"driftlock/sim/internal/base/fault"
	"driftlock/sim/scenario"
)

func TestCrashOfAStoreLosesNoData(t *testing.T) {
	for store, want := range map[string]bool{"": true, "PostgreSQL": false} {
		sc := scenario.Plain(2, 1)
		sc.Faults = []scenario.Fault{{Kind: fault.Crash, On: "db", At: 1, For: 1}}
		sc.Clients = append(sc.Clients, scenario.Client{Name: "db", Host: true, Store: store})
		if got := Forgets(sc); got != want {
			t.Errorf("a host with the store %q loses data: %v", store, got)
		}
	}
}
