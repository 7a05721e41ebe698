package simredis_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/scenario"
	"driftlock/sim/simredis"
)

func TestAimedFailoverLosesItsWrite(t *testing.T) {
	const ms = clock.Duration(time.Millisecond)
	pause := scenario.Fault{Kind: fault.Pause, On: "A", At: 500 * ms, For: 1000 * ms}
	for name, row := range map[string]struct {
		after  clock.Duration
		faults []scenario.Fault
		want   string
	}{
		"at once":            {0, nil, "[1 <nil> 1]"},
		"later":              {100 * ms, nil, "[1 <nil> <nil>]"},
		"in a paused server": {0, []scenario.Fault{pause}, "[1 <nil> 1]"},
	} {
		sc := plain(1)
		sc.Faults = row.faults
		sc.Aimed = []scenario.Aimed{{Kind: fault.FailoverAfter, On: "c1", Call: "INCR", Key: "b", For: row.after}}
		run(t, sc, func(p *sim.Process) {
			c, ctx := simredis.Client(p, "A"), p.Context()
			c.Incr(ctx, "a")
			p.Sleep(time.Second)
			if n, err := c.Incr(ctx, "b").Result(); n != 1 {
				t.Errorf("%s: the write is not acknowledged: %v", name, err)
			}
			c.Incr(ctx, "c")
			p.Sleep(time.Second)
			if got := fmt.Sprint(c.MGet(ctx, "a", "b", "c").Val()); got != row.want {
				t.Errorf("%s: got %s, want %s", name, got, row.want)
			}
		})
		if !slices.Contains(invariants.Assumptions(&sc), invariants.LostKeys) {
			t.Errorf("%s: the scenario does not count as losing keys", name)
		}
	}
}
