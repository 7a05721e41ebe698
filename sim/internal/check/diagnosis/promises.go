package diagnosis

import (
	"fmt"
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/explain"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/run/machine"
	"driftlock/sim/internal/verdict"
	"driftlock/sim/node"
	"driftlock/sim/scenario"
)

// adviseOnPromise adds what to do about a lease that has outlasted the promises for it, and reports whether the run has one.
func adviseOnPromise(o *outcome.Outcome, why *explain.Explanation) bool {
	i := slices.IndexFunc(o.Blamed.Violations, func(v verdict.Violation) bool {
		return v.Invariant == scenario.TrustedTooLong && v.Lease.IsPromised()
	})
	if i < 0 || o.Violation == nil || !slices.Contains(leaseInvariants, o.Violation.Invariant) {
		return false
	}
	v := &o.Blamed.Violations[i]
	l := v.Lease
	advise := func(format string, args ...any) { why.Advice = append(why.Advice, fmt.Sprintf(format, args...)) }
	switch p := verdict.LastPromise(&o.Verdict, l); {
	case p == nil:
		advise("count a grant only for the request that it answers, and only within a lease of that request. " +
			"If the code does so, call p.Promises before each grant is sent")
	case p.Ends == verdict.Forgotten:
		advise("let a voter back nobody for a lease after each start, or keep its promise on disk. "+
			`If it does, say so when it starts, as with p.Promises(%q, "", until)`, l.Key)
	case p.Ends != verdict.Expired && p.Owner == "":
		advise("let a voter back nobody for a lease after each start, because it may have promised before")
	case p.Ends != verdict.Expired:
		advise("let a voter end its promise early only after the holder has stopped its work and released that very lease")
	case elapsedOn(&o.History.Scenario, l.Client, p.Renewed, v.End()) > p.Length:
		advise("end all work within the lease, and count that on a monotonic clock, from the request that the voters have answered: "+
			"%s has outlasted the promise even on its own clock", l.Client)
	default:
		why.Prevention = append(why.Prevention, neededAllowance(&o.Scenario, p))
	}
	return true
}

// elapsedOn returns the time between two instants on the clock of a client that never jumps.
func elapsedOn(sc *scenario.Scenario, client string, from, to int64) time.Duration {
	var m node.Machine
	holder := sc.Clients[slices.IndexFunc(sc.Clients, func(c scenario.Client) bool { return c.Name == client })]
	machine.Set(&m, holder.Clock, sc.Faults, holder.Name, nil)
	return time.Duration(m.Boot.At(to) - m.Boot.At(from))
}

// neededAllowance names the part of a promise that the clocks of a scenario's space can take. It has the formula of the
// drift factor. Only the wall clock of a server counts with its steps, because peers can use their monotonic clocks.
func neededAllowance(sc *scenario.Scenario, p *verdict.Promise) string {
	bound := sc.ClockBound.Including(sc)
	if p.Node >= len(sc.Nodes) {
		bound.Jump = 0
	}
	clocks := arith.Clocks{Drift: bound.DriftPPM * 1000, Shift: time.Duration(bound.Jump), Stop: time.Duration(bound.Stop)}
	allowance := time.Duration(arith.RoundUp(clock.Ratio(max(1, clocks.Factor(p.Length, 0)), 1e9).Elapsed(int64(p.Length))+1, 3))
	covers := fmt.Sprintf("every clock within ±%d ppm of true time", bound.DriftPPM) +
		prose.If(bound.Stop > 0, ", a holder that stands still for "+arith.Span(bound.Stop)) +
		prose.If(bound.Jump > 0, ", a server's clock that jumps by "+arith.Span(bound.Jump))
	if allowance >= p.Length {
		return fmt.Sprintf("a longer lease: no allowance within %v covers %s", p.Length, covers)
	}
	return fmt.Sprintf("an allowance of %v: trust a promise of %v for at most %v from the request. That covers %s",
		allowance, p.Length, p.Length-allowance, covers)
}
