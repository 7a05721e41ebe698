package diagnosis

import (
	"fmt"
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/explain"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/run/event"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

// This file finds the line of a dial that an outage has refused. Such a dial leaves no call in the history, and a library often
// makes it in a goroutine of its own. So the run is repeated with an outage that ends at the dial, and shows the call.

// namedDials lists the refused dials before a failure, for each client and destination.
func (d Diagnoser) namedDials(o *outcome.Outcome) []explain.RefusedDial {
	const most = 3 // each costs a run
	dials := refusedDials(o)
	dials = dials[:min(len(dials), most)]
	for i := range dials {
		dials[i].Call = d.callBehind(o, dials[i])
	}
	return dials
}

func refusedDials(o *outcome.Outcome) (dials []explain.RefusedDial) {
	h := o.History
	for i := range h.All {
		e := &h.All[i]
		if e.At > o.At() || !event.IsRefusedDial(h, e) {
			continue
		}
		from, to := int(e.Client), int(e.Node)
		n := slices.IndexFunc(dials, func(dial explain.RefusedDial) bool { return dial.Client == from && dial.To == to })
		if n < 0 {
			n, dials = len(dials), append(dials, explain.RefusedDial{Client: from, To: to, At: e.At})
		}
		dials[n].Times++
	}
	return dials
}

// callBehind returns the call that a client makes if its dial succeeds, with its line, or "".
func (d Diagnoser) callBehind(o *outcome.Outcome, dial explain.RefusedDial) string {
	sc := withoutRefusalsFrom(o.Scenario, clock.Duration(dial.At))
	if sc.Check() != nil {
		return ""
	}
	again := d.inspect(sc)
	if again.History == nil {
		return ""
	}
	for _, r := range again.Timeline().Requests {
		if r.Client == dial.Client && r.To == dial.To && r.At >= dial.At && r.Site != "" {
			return fmt.Sprintf("%s (%s)", r.Name, r.Where())
		}
	}
	return ""
}

// withoutRefusalsFrom ends the partitions and the crashes that refuse connections at some time.
func withoutRefusalsFrom(sc scenario.Scenario, at clock.Duration) scenario.Scenario {
	sc = sc.Clone()
	sc.Network.Cuts = slices.DeleteFunc(sc.Network.Cuts, func(c network.Cut) bool { return c.Refuse && c.At >= at })
	sc.Faults = slices.DeleteFunc(sc.Faults, func(f scenario.Fault) bool { return f.Refuse && f.At >= at })
	end := func(refuses bool, from clock.Duration, lasts *clock.Duration) {
		if outlasts := *lasts == 0 || from+*lasts > at; refuses && outlasts {
			*lasts = at - from
		}
	}
	for i, c := range sc.Network.Cuts {
		end(c.Refuse, c.At, &sc.Network.Cuts[i].For)
	}
	for i, f := range sc.Faults {
		end(f.Refuse, f.At, &sc.Faults[i].For)
	}
	return sc
}
