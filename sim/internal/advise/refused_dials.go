package advise

// This file finds the line of code behind a connection that was refused. Say server A is down from 2s to 5s, and c1
// wants to send it a SET at 3s. The dial fails, so the history has no such call. The dial's stack doesn't help either,
// because a library often dials in a goroutine of its own.
//
// So the run is repeated with an outage that ends at 3s. The first request that c1 then sends to A is the one for the
// report.

import (
	"fmt"
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/findcause"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

// maxNamedDials is small, because each dial costs a run.
const maxNamedDials = 3

// A dialExperiment repeats a failing run with dials that succeed.
type dialExperiment struct {
	run     *outcome.Outcome
	inspect outcome.Try // notes the lines of all calls
}

// namedDials lists the first refused dials before the failure, each with its call.
func (x dialExperiment) namedDials() []findcause.RefusedDial {
	dials := refusedDials(x.run)
	dials = dials[:min(len(dials), maxNamedDials)]
	for i := range dials {
		dials[i].Call = x.callBehind(dials[i])
	}
	return dials
}

// refusedDials returns one entry for each client and destination.
func refusedDials(o *outcome.Outcome) (dials []findcause.RefusedDial) {
	h := o.History
	for i := range h.All {
		e := &h.All[i]
		if e.At > o.At() || !event.IsRefusedDial(h, e) {
			continue
		}
		from, to := int(e.Client), int(e.Node)
		n := slices.IndexFunc(dials, func(dial findcause.RefusedDial) bool { return dial.Client == from && dial.To == to })
		if n < 0 {
			n, dials = len(dials), append(dials, findcause.RefusedDial{Client: from, To: to, At: e.At})
		}
		dials[n].Times++
	}
	return dials
}

// callBehind returns the call that a client makes if its dial succeeds, with its line, or "".
func (x dialExperiment) callBehind(dial findcause.RefusedDial) string {
	sc := withoutRefusalsFrom(x.run.Scenario, clock.Duration(dial.At))
	if sc.Check() != nil {
		return ""
	}
	again := x.inspect(sc)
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
