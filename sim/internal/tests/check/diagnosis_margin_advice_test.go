package check_test

import (
	"testing"
	"time"

	"driftlock/internal/testkit/machines"
	"driftlock/sim"
	"driftlock/sim/internal/advise"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/report"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
	"driftlock/sim/simredis"
)

// failsOpen has two bugs: it works without the lock if Redis fails, and its work outlasts the lease.
func failsOpen(p *sim.Process) {
	rdb := simredis.Client(p, "A")
	for p.Context().Err() == nil {
		if isGranted, err := rdb.SetNX(p.Context(), "lock", p.Name(), leaseTTL).Result(); isGranted || err != nil {
			stays(leaseTTL + time.Second)(p)
			return
		}
		p.Sleep(500 * time.Millisecond)
	}
}

func TestEarlierEndIsAdvisedOnlyIfARivalGotTheLock(t *testing.T) {
	machines.Thorough(t)
	t.Parallel()
	const advice = "Try: (stop the work|end the work)"
	reportOn := func(sc scenario.Scenario) result {
		s := newSearch(t, sim.Service(), failsOpen)
		o := s.Judge().Try(sc, judge.How{Inspect: true})
		return result{failed: o.Failed(), text: report.Of(o, "here", advise.OfSearch(s).Explain(o))}
	}
	sc := service()
	sc.Clients[1].Start = 7 * second // an overlap early in the lease gets no such advice anyway
	reportOn(sc).fails(t, "^two-holders", advice, "!may not")

	sc.Network.Cuts = []network.Cut{{From: []string{"c2"}, To: []string{"A"}, For: 30 * second, Refuse: true}}
	reportOn(sc).fails(t, "^two-holders", "!"+advice)
}
