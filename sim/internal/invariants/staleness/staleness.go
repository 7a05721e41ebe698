// Package staleness says until when a correct cache may show a value that a write has replaced. A reader that has fetched the old
// value may store it long after the write, if a fault holds it up. The TTL counts only from then, and on a clock that may be wrong.
package staleness

import (
	"cmp"
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/history"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

// Grace is how long code may take to store a value after its call has ended, or after a fault that held it up.
const Grace = clock.Duration(time.Second)

// A Span is an interval of true time.
type Span struct{ From, To clock.Duration }

// Ends returns the true time from which on no stale value may be seen. Calls spans a write and the calls that overlapped it.
func Ends(h *history.History, calls Span, ttl clock.Duration) clock.Duration {
	const roundTrips = 10
	sc := &h.Scenario
	grace := Grace + roundTrips*(longest(sc.Network.Request.Delay)+longest(sc.Network.Reply.Delay))
	stored := calls.To + grace
	for _, f := range faultsOf(h) {
		if f.From <= stored && f.To+grace >= calls.From {
			stored = max(stored, f.To+grace)
		}
	}
	ppm := scenario.ClockBound{}.Including(sc).DriftPPM
	ends := stored + ttl + ttl/1_000_000*clock.Duration(2*ppm)
	byTime := func(a, b scenario.Fault) int { return cmp.Compare(a.At, b.At) }
	for _, f := range slices.SortedStableFunc(slices.Values(sc.Faults), byTime) {
		if f.At <= ends && f.At+f.For >= calls.From {
			ends += lostTime(f)
		}
	}
	return ends
}

func longest(d network.Delay) clock.Duration { return max(d.Min, d.Max) }

// lostTime returns by how much a fault may put off the expiry of a value.
func lostTime(f scenario.Fault) clock.Duration {
	switch f.Kind {
	case fault.Step:
		return max(0, -f.By)
	case fault.Freeze, fault.Suspend, fault.Pause, fault.Blackout:
		return f.For
	}
	return 0
}

// faultsOf returns when each fault of a run may hold up a machine or a message, in the order of their starts.
func faultsOf(h *history.History) (spans []Span) {
	sc := &h.Scenario
	for _, s := range h.Injections {
		spans = append(spans, Span{s.From, s.From + s.For})
	}
	for _, f := range sc.Faults {
		if f.Kind != fault.Rate {
			spans = append(spans, Span{f.At, f.At + f.For})
		}
	}
	n := &sc.Network
	for _, c := range n.Cuts { // TCP backs off for up to as long again
		spans = append(spans, Span{c.At, c.At + 2*cmp.Or(c.For, sc.Until)})
	}
	late := max(n.Request.SlowBy, n.Reply.SlowBy)
	for _, rule := range n.Rules {
		late = max(late, rule.Late)
	}
	if byChance := n.Request.LossPPM + n.Reply.LossPPM + n.Request.SlowPPM + n.Reply.SlowPPM; byChance+len(n.Rules) > 0 {
		spans = append(spans, Span{0, cmp.Or(n.QuietFrom, sc.Until) + late})
	}
	slices.SortStableFunc(spans, func(a, b Span) int { return cmp.Compare(a.From, b.From) })
	return spans
}
