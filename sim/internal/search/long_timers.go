package search

import (
	"cmp"

	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/coverage"
	"driftlock/sim/internal/judge"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

// mostStretch is how many usual runs LookBehindTimers simulates at most, which is enough for an hourly job. It pauses the
// clients for the rest of a longer wait, because that costs nothing.
const mostStretch = 30

// LookBehindTimers finds out whether a test that has got to no mark and no assertion has one behind a long timer, as an
// hourly job does. Such a test would pass without checking its work. The timer may as well be that of a watchdog or of a
// cache, so only a run in which it fires can decide. That run is a test's scenario without its faults, and is not judged.
func LookBehindTimers(j judge.Judge, sc scenario.Scenario, c *coverage.Coverage) {
	length := c.Timers.LengthForTimers()
	if sc.Service == nil || c.ChecksWork() || length == 0 {
		return
	}
	sc = sc.Clone()
	sc.Faults, sc.Aimed = nil, nil
	latency := network.Path{Delay: sc.Network.Request.Delay}
	sc.Network = network.Config{Request: latency, Reply: latency}
	usual := sc.Until
	sc.Until = min(length+usual, scenario.MaxSpan)
	if skipped := length - mostStretch*usual; skipped > 0 {
		for _, client := range sc.Clients {
			if client.Store == "" {
				sc.Faults = append(sc.Faults, scenario.Fault{Kind: fault.Pause, On: client.Name, At: usual, For: skipped})
			}
		}
	}
	o := j.Experiment().Try(sc, judge.How{SparesTest: true})
	if o.History == nil {
		return
	}
	for _, m := range o.Marks() {
		c.MarkedWork.BehindTimer = cmp.Or(c.MarkedWork.BehindTimer, m.Name)
	}
	for _, name := range o.Notes.Asserted {
		c.MarkedWork.BehindTimer = cmp.Or(c.MarkedWork.BehindTimer, name)
	}
}
