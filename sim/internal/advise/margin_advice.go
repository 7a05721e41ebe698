package advise

// This file turns drift margins into advice. A drift margin is the time from the holder's last work until a rival can
// begin.
//
// A shrunk run may show two holders for one nanosecond, which doesn't say how much earlier the holder must stop. The margin
// does: if it is -50ms, the holder must stop at least 50ms earlier. But a search ends at its first failure, often before it
// has measured any margin. So the margins are measured after a failure, once for all failures of the search.

import (
	"cmp"
	"slices"

	"driftlock/sim/internal/coverage"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/search"
	"driftlock/sim/scenario"
)

// A marginAdviser knows the margins of the work in one test.
type marginAdviser struct {
	search   *search.Search // nil if no search has found the failure. No margin is known then
	judge    judge.Judge    // makes the runs of a measurement
	how      judge.How
	measured *measurement // the result of measureAfter
}

func (d Diagnoser) margins() marginAdviser {
	return marginAdviser{search: d.search, judge: d.judge, how: d.how, measured: d.measured}
}

// leaseInvariants are the invariants that a lease violates if it is trusted for too long.
var leaseInvariants = []scenario.Invariant{
	scenario.TwoHolders, scenario.TrustedTooLong, scenario.LostUpdate, scenario.StaleWrite,
}

func violatesLease(o *outcome.Outcome) bool {
	return o.Violation != nil && slices.Contains(leaseInvariants, o.Violation.Invariant)
}

// measureAfter measures the margins after a failure that a larger allowance may fix, unless they are known.
func (m marginAdviser) measureAfter(b *budget, o *outcome.Outcome) {
	if m.search == nil || !m.judge.HasWorkload() || m.measured.plan != nil {
		return
	}
	allowanceMayHelp := violatesLease(o) || o.Kind == outcome.Fatal && o.Drifts()
	marksWork := o.Has(history.Entered) || o.Has(history.Used)
	if !allowanceMayHelp || !marksWork || m.isKnownFor(o.Violation) {
		return
	}
	plan := m.search.Remeasure(m.judge, m.how, m.judge.Space(), func() bool { return b.allows(preventing) })
	if !b.timedOut[preventing] { // a measurement that was cut short may have missed the smallest margin
		m.measured.plan = plan
	}
}

// isKnownFor reports whether the search has found the negative margin of the work that a violation is about. The search
// stops measuring at the first overlap, so the margin of work with renewals may be less than it has seen.
func (m marginAdviser) isKnownFor(v *invariants.Violation) bool {
	return v != nil && slices.ContainsFunc(negativeMargins(m.known()), func(e *searchplan.Entry) bool {
		return e.Name == v.Key && e.IsOnlyCutPoint
	})
}

// known returns what the search and measureAfter have measured.
func (m marginAdviser) known() *searchplan.Plan {
	known := new(searchplan.Plan)
	if m.measured.plan != nil {
		known.Join(m.measured.plan)
	}
	if m.search != nil && m.search.Coverage.Plan != nil {
		known.Join(m.search.Coverage.Plan)
	}
	return known
}

// negativeMargins returns the least margin of each piece of work whose margin is negative, the least first.
func negativeMargins(plan *searchplan.Plan) (list []*searchplan.Entry) {
	entries := plan.Where(func(e *searchplan.Entry) bool {
		return e.State != searchplan.Counted && e.Margin != nil && e.Margin.Rounded() < 0
	})
	slices.SortStableFunc(entries, func(a, b *searchplan.Entry) int {
		return cmp.Compare(a.Margin.Rounded(), b.Margin.Rounded())
	})
	for _, e := range entries {
		if !slices.ContainsFunc(list, func(other *searchplan.Entry) bool { return other.Name == e.Name }) {
			list = append(list, e)
		}
	}
	return list
}

// advice returns what to do about each negative margin, if a failure may come from one.
func (m marginAdviser) advice(o *outcome.Outcome) (texts []string) {
	if o.Kind != outcome.Fatal && !violatesLease(o) {
		return nil
	}
	if advice := m.judge.Config().Suite.LeaseAdvice; advice != "" { // package simlock has found the lock's own mistake
		return []string{advice}
	}
	if needsRival(o) && lacksSecondHolder(o) {
		return nil
	}
	known := m.known()
	for _, e := range negativeMargins(known) {
		text := coverage.MarginAdvice(known, withEndingOf(o, e))
		if text != "" && e.Margin.Unfenced && !slices.Contains(texts, text) {
			texts = append(texts, text)
		}
	}
	return texts
}

// isTooEarly reports whether a failure comes in the first half of the lease whose margin is the worst. No lease has
// expired by then, so the code has another bug as well. That doesn't follow if a fault of the grantor can end the lease.
func (m marginAdviser) isTooEarly(o *outcome.Outcome) bool {
	negative := negativeMargins(m.known())
	if len(negative) == 0 {
		return false
	}
	least := negative[0].Margin
	return least.Ending.Kind == "" && 2*o.At() < int64(least.Lease)
}

// withEndingOf returns an entry whose lease is ended by the machine that does so in a run. The margin was measured in
// another run, in which the machines may have had other roles. If the run shows no single such machine, the entry names
// the role.
func withEndingOf(o *outcome.Outcome, e *searchplan.Entry) *searchplan.Entry {
	var machines []string
	for _, f := range o.History.Scenario.Faults {
		if f.Kind == e.Margin.Ending.Kind && int64(f.At) <= o.At() && !slices.Contains(machines, f.On) {
			machines = append(machines, f.On)
		}
	}
	own := new(*e)
	own.Margin = new(*e.Margin)
	own.Margin.Ending.On = "a machine that granted the lease"
	if len(machines) == 1 {
		own.Margin.Ending.On = machines[0]
	}
	return own
}

// needsRival reports whether a lease that ends too late can explain a failure only if another client has got the lock. A
// violation that names a lease which was trusted too long, or a write after its end, needs none.
func needsRival(o *outcome.Outcome) bool {
	v := o.Violation
	return v == nil || v.Invariant == scenario.TwoHolders || v.Invariant == scenario.LostUpdate || v.Lease == nil
}

// lacksSecondHolder reports whether at most one client can have got a lock before a failure. Getting one takes a grant,
// a request that writes, or a message from a peer. A run without any request shows nothing, because its lock may be in
// memory.
func lacksSecondHolder(o *outcome.Outcome) bool {
	holders := map[int]bool{}
	for _, e := range o.History.All {
		if e.Kind == history.Granted && e.At <= o.At() {
			holders[int(e.Client)] = true
		}
	}
	requests := o.Timeline().Requests
	for _, r := range requests {
		if r.Writes && r.Effect().At <= o.At() {
			holders[r.Client] = true
		}
		if r.IsOneWay && r.Served.Happened() && r.Served.At <= o.At() {
			holders[r.To-o.Scenario.PlaceOf(0)] = true
		}
	}
	return len(holders) < 2 && (len(requests) > 0 || o.Has(history.Wanted))
}
