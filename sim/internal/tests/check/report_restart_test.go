package check_test

import (
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/scenario"
)

// The only server loses c1's key in a restart. A rival with the same TTL waits that out, so not everybody could get the lock.
func TestViolationAfterARestartNamesTheWait(t *testing.T) {
	t.Parallel()
	holds := sim.Do(func(p *sim.Process) {
		p.Lock().TryAcquire(p.Context(), "k", 10*time.Second)
		p.Sleep(10 * time.Second)
	})
	for tellsStart, want := range map[bool]string{true: "from 3s on, unless they wait out the restart of A", false: "from 3s on$"} {
		sc := scenario.Plain(1, 1)
		sc.Nodes[0].TellsStart = tellsStart
		sc.Crash("A", time.Second, 2*time.Second)
		h, err := sim.Run(sc, holds)
		if err != nil {
			t.Fatal(err)
		}
		violations := sim.Check(h).Violations
		if len(violations) != 1 {
			t.Fatalf("got %v, want one violation", violations)
		}
		says(t, violations[0].Text, want)
	}
}
