package check_test

// These tests have runs for which some advice would be false.

import (
	"testing"
	"time"

	"driftlock/internal/testkit/machines"
	"driftlock/sim"
	"driftlock/sim/scenario"
	"driftlock/sim/simredis"
)

// Each term ends before its keys expire. But for their second terms, c1 and c2 take one server of three for enough.
func TestMinorityGrantIsNoOverrun(t *testing.T) {
	machines.Thorough(t)
	check(t, calmPair().Nodes(3, 3), 0, func(p *sim.Process) {
		lead := func(at time.Duration, servers ...string) {
			p.Sleep(at - p.TrueTime())
			for _, name := range servers {
				simredis.Client(p, name).SetNX(p.Context(), "primary", p.Name(), 5*time.Second)
			}
			stays(3 * time.Second)(p)
		}
		if p.Client() == "c1" {
			lead(0, "A", "B", "C")
			lead(12*time.Second, "A")
		} else {
			lead(13*time.Second, "B")
		}
	}).fails(t, "two-holders", "!end the work before")
}

func TestNextHeartbeatIsNoRetry(t *testing.T) {
	sc := service()
	sc.Aimed = []scenario.Aimed{{Kind: scenario.LostReply, On: "c1", Call: "INCR"}}
	explained(t, sc, first(func(p *sim.Process) {
		rdb := clientWithTimeout(p, time.Second)
		var acknowledged int64
		for range 2 {
			p.Sleep(time.Second)
			if n, err := rdb.Incr(p.Context(), "beats").Result(); err == nil {
				acknowledged++
				p.Assert("each beat counts once", n == acknowledged, "%d beats", n)
			}
		}
	})).fails(t, "each beat counts once", "!safe to repeat")
}
