package diagnosis

import (
	"fmt"
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/explain"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/run/machine"
	"driftlock/sim/internal/space"
	"driftlock/sim/internal/verdict"
	"driftlock/sim/node"
	"driftlock/sim/scenario"
)

// This file says what to do about a lease that has outlasted the promises of its voters.

// adviseOnPromise adds that advice, and reports whether the run has such a lease. The space is the zero value if it is not known.
func (d Diagnoser) adviseOnPromise(o *outcome.Outcome, sp space.Space, why *explain.Explanation) bool {
	i := slices.IndexFunc(o.Blamed.Violations, func(v verdict.Violation) bool {
		return v.Invariant == scenario.TrustedTooLong && v.Lease.IsPromised()
	})
	if i < 0 || o.Violation == nil || !slices.Contains(leaseInvariants, o.Violation.Invariant) {
		return false
	}
	v := &o.Blamed.Violations[i]
	p := verdict.LastPromise(&o.Verdict, v.Lease)
	if cure := cureOfPromise(&o.History.Scenario, v, p); cure != "" {
		why.Advice = append(why.Advice, cure)
		return true
	}
	if d.search != nil {
		sp = d.search.DrawnSpace()
	}
	why.Prevention = append(why.Prevention, allowanceText(leaseClocks(sp, &o.Scenario, p), clock.Duration(p.Length)))
	return true
}

// cureOfPromise returns the change of the code that a violation needs, or "" if a larger allowance is enough. P is the last
// promise for the lease, or nil.
func cureOfPromise(sc *scenario.Scenario, v *verdict.Violation, p *verdict.Promise) string {
	if p == nil {
		return "count a grant only for the request that it answers, and only within a lease of that request. " +
			"If the code does so, call p.Promises before each grant is sent"
	}
	holder, voter := v.Lease.Client, sc.Place(p.Node)
	strikes := func(kind, on string) bool { // between the promise and the end of the violation
		return slices.ContainsFunc(sc.Faults, func(f scenario.Fault) bool {
			return f.Kind == kind && f.On == on && p.Renewed <= int64(f.At+f.For) && int64(f.At) <= v.End()
		})
	}
	isOutlasted := elapsedOn(sc, holder, p.Renewed, v.End()) > p.Length // no allowance would help
	switch isPeer := p.Node >= len(sc.Nodes); {
	case p.Ends == verdict.Forgotten:
		return fmt.Sprintf("let a voter back nobody for a lease after each start, or keep its promise on disk. If it does, "+
			`call p.Promises(%q, "", until) at the top of the workload, before any wait. A later call can replace that promise`, p.Key)
	case p.Ends != verdict.Expired && p.Owner == "":
		return "let a voter back nobody for a lease after each start, because it may have promised before"
	case p.Ends != verdict.Expired:
		return "let a voter end its promise early only after the holder has stopped its work and released that very lease"
	case isPeer && strikes(fault.Step, voter):
		return fmt.Sprintf("let a voter time its promise on a monotonic clock: a step of its wall clock has shortened the promise of %s", voter)
	case strikes(fault.Suspend, holder):
		return suspendCure
	case isOutlasted && isPeer && strikes(fault.Crash, voter):
		return fmt.Sprintf("let a voter save each renewal before it sends the grant, or back nobody for a whole lease after each start: "+
			"the promise that %s made after its restart ended too early", voter)
	case isOutlasted:
		return "end all work within the lease, and count that on a monotonic clock, from the request that the voters have answered: " +
			holder + " has outlasted the promise even on its own clock"
	}
	return ""
}

// elapsedOn returns the time between two instants on the clock of a client that never jumps.
func elapsedOn(sc *scenario.Scenario, client string, from, to int64) time.Duration {
	var m node.Machine
	holder := sc.Clients[slices.IndexFunc(sc.Clients, func(c scenario.Client) bool { return c.Name == client })]
	machine.Set(&m, holder.Clock, sc.Faults, holder.Name, nil)
	return time.Duration(m.Boot.At(to) - m.Boot.At(from))
}

// leaseClocks returns the clocks that the advice about a promise must cover. Those are the worst of the space, because
// the failure may have needed less. If the space is not known, or an edit has exceeded it, they are the scenario's own.
func leaseClocks(sp space.Space, sc *scenario.Scenario, p *verdict.Promise) space.LeaseClocks {
	lease, isOnServer := clock.Duration(p.Length), p.Node < len(sc.Nodes)
	bound := sc.ClockBound.Including(sc)
	own := space.LeaseClocks{Drift: max(spreadOf(sc), clock.Drift(sc.ClockBound.DriftPPM)*clock.PPM), Stop: bound.Stop}
	if isOnServer {
		own.Jump = bound.Jump
	}
	if sp.Name() == "" {
		return own
	}
	lock := space.WorstLock(sp, sc.Lock)
	worst := space.LeaseClocksIn(sp, &scenario.Scenario{Lock: lock})
	if isOnServer {
		worst = worst.WithServerSteps(sp, lock, lease)
	}

	// A space without a Step may have a larger step in place of its drift, so compare what the scenario really has.
	actual := space.LeaseClocks{Drift: spreadOf(sc), Stop: own.Stop, Limit: worst.Limit}
	if isOnServer {
		actual.Jump = scenario.ClockBound{}.Including(sc).Jump
	}
	if actual.Allowance(lease) > worst.Allowance(lease)+clock.Duration(time.Millisecond) {
		return own
	}
	return worst
}

// spreadOf returns the drift at which two clocks, one slow and one fast, differ as much as any two of a scenario. So a clock
// that is 1% fast beside an exact one counts as about ±0.5%.
func spreadOf(sc *scenario.Scenario) clock.Drift {
	const billion = 1_000_000_000
	slowest, fastest := int64(billion), int64(billion)
	include := func(r clock.Rate) {
		slowest, fastest = min(slowest, r.Elapsed(billion)), max(fastest, r.Elapsed(billion))
	}
	for _, c := range sc.Clients {
		include(c.Clock.Rate)
	}
	for _, n := range sc.Nodes {
		include(n.Clock.Rate)
	}
	for _, f := range sc.Faults {
		include(f.Rate)
	}
	return clock.Drift(arith.ShareOf(time.Duration(fastest+slowest), time.Duration(fastest-slowest)))
}

// allowanceText advises the allowance for some clocks, rounded up by less than a millisecond.
func allowanceText(c space.LeaseClocks, lease clock.Duration) string {
	needed := int64(max(1, c.Allowance(lease)))
	unit := min(arith.LastDigit(needed, 3), int64(time.Millisecond))
	allowance := time.Duration((needed + unit - 1) / unit * unit)

	covers := "exact clocks"
	if c.Drift > 0 {
		covers = fmt.Sprintf("a holder's clock that runs %s while the voters' run %s",
			scenario.Speed((-c.Drift).Rate()), scenario.Speed(c.Drift.Rate()))
	}
	if c.Stop > 0 {
		covers += ", and a holder that stands still for " + arith.Span(c.Stop)
	}
	if c.Jump > 0 {
		covers += ", and a server's clock that jumps by " + arith.Span(c.Jump)
	}
	if c.Limit != nil {
		covers += ", if no clock gains or loses more than " + arith.Span(*c.Limit)
	}
	length := time.Duration(lease)
	if allowance >= length {
		return fmt.Sprintf("a longer lease: no allowance within %v covers %s", length, covers)
	}
	return fmt.Sprintf("an allowance of %v: trust a promise of %v for at most %v from the request. That covers %s",
		allowance, length, length-allowance, covers)
}
