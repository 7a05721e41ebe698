package simlock

import (
	"fmt"

	"driftlock/clock"
	"driftlock/internal/run/fault"
	"driftlock/sim/scenario"
)

// minorityDown takes down one largest minority after another, until each server has been in one. A dead process
// refuses connections and a dead machine is silent, so it tries both.
func minorityDown(l Lock) (experiments []experiment) {
	servers, size := l.serverNames(), l.largestMinority()
	for _, refuses := range []bool{true, false} {
		for first := 0; first < l.Servers; first += size {
			down := servers[min(first, l.Servers-size):][:size]
			experiments = append(experiments, l.withServersDown(down, refuses))
		}
	}
	return experiments
}

// withServersDown demands a grant and renewals. The servers crash before the grant, because a correct lock may hold a
// bare majority, and then loses its lease with any one of those servers. The grant may be slow: a lock may wait for each
// server's timeout.
func (l Lock) withServersDown(down []string, refuses bool) experiment {
	const held = 2 * oneTTL
	var crashes []scenario.Fault
	for _, server := range down {
		crashes = append(crashes, scenario.Fault{Kind: fault.Crash, On: server, At: clock.Duration(l.TTL / 2), Refuse: refuses})
	}
	when := fmt.Sprintf("with only %s down", scenario.Names(down))
	if !refuses {
		when += " and silent"
	}
	owner := func(c *client) {
		h, err := c.insist(takeover)
		if err != nil {
			c.fail("a free lock is refused %s: %v", when, err)
			return
		}
		h.mustKeep(held, when)
		h.release()
	}
	e := l.scripted(script{length: takeover + held + 2*oneTTL, faults: crashes, roles: []role{owner}})
	e.scenarios = 2
	e.down = down
	return e
}
