//go:build go1.28

package bubble_test

import (
	"fmt"
	"strings"
	"testing"

	"driftlock/internal/testkit/child"
	"driftlock/internal/testkit/machines"
	"driftlock/sim"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest"
)

func TestOwnVariablesIsRefused(t *testing.T) {
	machines.Need(t)
	const refusal = "simtest.OwnVariables needs Go 1.26 or 1.27"
	idle := func(*sim.Process) {}
	t.Run("Check", func(t *testing.T) {
		check := func() { simtest.Check(t, sim.Service(), idle, simtest.OwnVariables()) }
		child.Fails(t, check, refusal, "!Rerun", "!panic")
	})
	t.Run("Run", func(t *testing.T) {
		_, err := sim.Run(scenario.Plain(1, 1), simtest.InBubble(t), simtest.OwnVariables(), sim.Do(idle))
		if !strings.Contains(fmt.Sprint(err), refusal) {
			t.Errorf("got %v, want %q", err, refusal)
		}
	})
}
