package coverage

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"driftlock/clock"
	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/scenario"
)

// A drift margin holds only for the clocks and the faults with which the search has measured it. This file words one margin
// together with those conditions, which it reads from the scenario of the measurement:
//
//	905ms or less for "export" if the holder's clock runs 0.502 % slow and the others 0.502 % fast

// marginText returns a margin with its conditions. It names the work only if the plan has other work too.
func marginText(plan *searchplan.Plan, m *searchplan.Margin) string {
	isOtherWork := func(e *searchplan.Entry) bool {
		return e.IsVariant || target.NamePattern(e.Name) != target.NamePattern(m.Work)
	}
	work := prose.If(slices.ContainsFunc(measurementsOf(plan), isOtherWork), fmt.Sprintf(" for %q", m.Work))
	ttl := prose.If(m.DrawnTTL > 0, fmt.Sprintf(" with a TTL of %v, the worst that the code was seen to use,", m.DrawnTTL))
	return fmt.Sprintf("%s%s%s %s", figure(m), work, ttl, clockConditions(m, plan.HasSkew)+faultConditions(m))
}

// figure words a margin. A search finds only some of the gaps between a holder and its rival, so the true margin may be less.
func figure(m *searchplan.Margin) string { return fmt.Sprint(m.Rounded(), " or less") }

// clockConditions compares the holder's clock with the others. HasSkew says that the space limits how far they get apart.
func clockConditions(m *searchplan.Margin, hasSkew bool) string {
	sc, holder := &m.In, m.In.Clients[m.Holder]
	other := sc.Clients[(m.Holder+1)%len(sc.Clients)]
	if m.IsPromised && len(sc.Clients) == 1 && len(sc.Nodes) > 0 { // a fake has granted the lease
		other = scenario.Client{Name: sc.Nodes[0].Name, Clock: sc.Nodes[0].Clock}
	}
	var clocks []string
	if slow, fast := rateOf(sc, holder), rateOf(sc, other); slow != fast {
		clocks = append(clocks, fmt.Sprintf("runs %s and the others %s", speed(slow), speed(fast)))
		// With promises, drift is always a fault, and only a Skew ends it within the lease.
		isLimited := func(f scenario.Fault) bool { return f.Kind == fault.Rate && (!m.IsPromised || f.For < m.Lease) }
		if hasSkew && slices.ContainsFunc(sc.Faults, isLimited) {
			clocks[0] += ", until they are as far apart as Skew allows"
		}
	}
	if behind := other.Clock.Offset - holder.Clock.Offset; behind > 0 {
		clocks = append(clocks, "is "+arith.Span(behind)+" behind")
	}
	if len(clocks) == 0 {
		return "with exact clocks"
	}
	return "if the holder's clock " + strings.Join(clocks, ", and ")
}

// faultConditions continues that with the faults and delays that the margin depends on, or returns "".
func faultConditions(m *searchplan.Margin) (text string) {
	if m.Is < 0 && pausesHolder(m) {
		text += ", and the holder is delayed" // a late reply or a slow call may do what the pause of the measurement does
	}
	if m.Ending.Kind != "" {
		text += ". The lease then ends because " + ending(m.Ending)
	}
	text += rivalWait(m)
	if m.FromReply {
		text += ". A late reply lets the holder work longer, so a pause or another slow request can take from the margin"
	}
	if latency := target.Latency(&m.In); latency > searchplan.MeasuringLatency {
		text += fmt.Sprintf(". That includes what a latency of %s adds", arith.Span(latency))
	}
	return text
}

// rivalWait returns a sentence about the rival's wait, if the margin rests on that or if it may be shorter in production.
func rivalWait(m *searchplan.Margin) string {
	where := "between its grant and its work"
	if m.MayWaitLess {
		where = "between its last request and its work. If it waits for a ticker, the true margin is less by as much"
	}
	wait := fmt.Sprint(m.Round(m.RivalWait), " ", where)
	switch {
	case m.Rounded() < 0:
		return ""
	case m.Round(m.Is-m.RivalWait) < 0:
		return ". It is positive only because the next holder waits " + wait
	}
	return prose.If(m.MayWaitLess, ". That includes the next holder's wait of "+wait)
}

func pausesHolder(m *searchplan.Margin) bool {
	holder := m.In.Clients[m.Holder].Name
	isTimed := slices.ContainsFunc(m.In.Faults, func(f scenario.Fault) bool { return f.Kind == fault.Pause && f.On == holder })
	aimedPauses := []string{fault.PauseBeforeReply, fault.PauseAfterReply, fault.PauseBeforeCheck}
	return isTimed || slices.ContainsFunc(m.In.Aimed, func(a scenario.Aimed) bool {
		return a.On == holder && slices.Contains(aimedPauses, string(a.Kind))
	})
}

func ending(f scenario.Fault) string {
	if f.Kind == fault.Reset {
		return "the connections of " + f.On + " are reset"
	}
	return f.On + " restarts"
}

// rateOf returns the rate of a machine's clock while it drifts.
func rateOf(sc *scenario.Scenario, m scenario.Client) clock.Rate {
	for _, f := range sc.Faults {
		if f.On == m.Name && f.Kind == fault.Rate {
			return f.Rate
		}
	}
	return m.Clock.Rate
}

func speed(r clock.Rate) string { return cmp.Or(scenario.Speed(r), "right") }
