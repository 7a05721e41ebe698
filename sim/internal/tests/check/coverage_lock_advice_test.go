package check_test

import (
	"testing"
	"time"

	"driftlock/internal/testkit/machines"
	"driftlock/sim"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
)

func TestPassSpeaksOfLocksOnlyIfAKeyIsUsedAsOne(t *testing.T) {
	machines.Thorough(t)
	t.Parallel()
	sets := func(key func(*sim.Process) string) result {
		return check(t, sim.Service().Clients(2, 2).Without("client-crash"), 10, func(p *sim.Process) {
			rdb, ctx, name := simredis.Client(p, "A"), p.Context(), key(p)
			if rdb.SetNX(ctx, name, p.Client(), time.Hour).Val() {
				rdb.Set(ctx, name, "edited", time.Hour)
			}
			p.Sleep(24 * time.Hour)
		}, simtest.AllowWarnings("nothing-checked"))
	}
	sets((*sim.Process).Client).passes(t, `\d+ Redis requests`,
		`!\block\b`, "!Margin")
	sets(func(*sim.Process) string { return "job" }).passes(t, "No lock is known")
}
