package advise

// This file says what to do about a lease that has outlasted the promises of its voters (Process.Promises). Say the
// report is:
//
//	Broken: c1 ... trusted it until 13s, 31.7ms too long: others could get it from 12.9683s on, when a promise of c3 ran out
//
// If the run shows a mistake in the protocol, such as a voter that forgets its promise in a restart, the advice names that
// mistake. Otherwise the holder only needs a larger allowance for drift, and reruns measure how much:
//
//	Prevent: stop at least 80.1ms earlier: that is the gap with the worst clocks of the space
//
// The line is a Prevent only if those reruns show that the figure is enough. Otherwise it is a Try.

import (
	"fmt"
	"slices"
	"time"

	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/findcause"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/run/machine"
	"driftlock/sim/internal/search"
	"driftlock/sim/node"
	"driftlock/sim/scenario"
)

// An outlastedPromise is a failure in which the holder of a lease still worked when its voters were free to back a rival.
type outlastedPromise struct {
	run       *outcome.Outcome
	violation *invariants.Violation // of trusted-too-long
	last      *invariants.Promise   // with whose end a rival could get the lease; nil if too few voters had promised at all
}

// findOutlastedPromise reports false if a run has failed in another way.
func findOutlastedPromise(o *outcome.Outcome) (outlastedPromise, bool) {
	i := slices.IndexFunc(o.Blamed.Violations, func(v invariants.Violation) bool {
		return v.Invariant == scenario.TrustedTooLong && v.Lease.IsPromised()
	})
	if i < 0 || !violatesLease(o) {
		return outlastedPromise{}, false
	}
	v := &o.Blamed.Violations[i]
	return outlastedPromise{run: o, violation: v, last: invariants.LastPromise(&o.Verdict, v.Lease)}, true
}

// advise adds the advice to an explanation. The space is the zero value if it is not known. Unless the scenario isSmall,
// it may still have faults that have nothing to do with the failure.
func (x outlastedPromise) advise(why *findcause.Explanation, sp space.Space, try outcome.Try, isSmall bool) {
	if x.last == nil {
		return // the violation says how many voters have promised, and many bugs can lead to that
	}
	if advice := x.aboutEarlyEnd(); advice != "" {
		why.Advice = append(why.Advice, advice)
		return
	}
	if advice := x.aboutFault(); advice != "" {
		if isSmall {
			why.Advice = append(why.Advice, advice)
		}
		return
	}
	if x.isOutlastedOnOwnClock() {
		why.Advice = append(why.Advice, "trust the lease for less than the shortest promise, and count it from the request that "+
			"a majority of the voters has answered last: "+x.holder()+" has outlasted the promise even on its own clock")
		return
	}
	if advice, isEnough := x.aboutAllowance(sp, try); isEnough {
		why.Prevention = append(why.Prevention, advice)
	} else {
		why.Advice = append(why.Advice, advice)
	}
}

func (x outlastedPromise) holder() string { return x.violation.Lease.Client }

// aboutEarlyEnd returns the advice for a promise that its voter has forgotten or taken back, or "" if it has expired.
func (x outlastedPromise) aboutEarlyEnd() string {
	switch {
	case x.last.Ends == invariants.Expired:
		return ""
	case x.last.Ends == invariants.Forgotten:
		return fmt.Sprintf("let a voter back nobody for a lease after each start, or keep its promise on disk. If it does, "+
			`call p.Promises(%q, "", until) at the top of the workload, before any wait. A later call can replace that promise`,
			x.last.Key)
	case x.last.Owner == "":
		return "let a voter back nobody for a lease after each start, because it may have promised before"
	}
	return "let a voter end its promise early only after the holder has stopped its work and released that very lease. " +
		"If the new holder waits for the old lease to end instead, leave out p.Promises"
}

// aboutFault returns the advice for a fault that no allowance for drift covers, or "" if none came during the promise.
func (x outlastedPromise) aboutFault() string {
	sc := &x.run.History.Scenario
	hasFault := func(kind, machine string) bool {
		return slices.ContainsFunc(sc.Faults, func(f scenario.Fault) bool {
			isDuringPromise := x.last.Renewed <= int64(f.At+f.For) && int64(f.At) <= x.violation.End()
			return f.Kind == kind && f.On == machine && isDuringPromise
		})
	}
	voter := sc.Place(x.last.Node)
	voterIsPeer := x.last.Node >= len(sc.Nodes) // a server has only its wall clock, and its promises survive a crash
	switch {
	case voterIsPeer && hasFault(fault.Step, voter):
		return "let a voter time its promise on a monotonic clock: a step of its wall clock has shortened the promise of " + voter
	case hasFault(fault.Suspend, x.holder()):
		return suspendAdvice
	case !x.isOutlastedOnOwnClock():
		return ""
	case voterIsPeer && hasFault(fault.Crash, voter):
		return "let a voter save each renewal before it sends the grant, or back nobody for a whole lease after each start: " +
			"the promise that " + voter + " made after its restart ended too early"
	case hasFault(fault.Step, x.holder()):
		return "count the lease on a monotonic clock: a step of its wall clock has lengthened the lease of " + x.holder()
	}
	return ""
}

// isOutlastedOnOwnClock reports whether the holder has worked for longer than the promise lasts, even by its own steady
// clock. Drift is not to blame then.
func (x outlastedPromise) isOutlastedOnOwnClock() bool {
	sc := &x.run.History.Scenario
	holder := sc.Clients[slices.IndexFunc(sc.Clients, func(c scenario.Client) bool { return c.Name == x.holder() })]
	var clocks node.Machine
	machine.Set(&clocks, holder.Clock, sc.Faults, holder.Name, nil)
	worked := time.Duration(clocks.Boot.At(x.violation.End()) - clocks.Boot.At(x.last.Renewed))
	return worked > x.last.Length+time.Duration(invariants.SameLength)
}

// aboutAllowance says how much earlier the holder must stop, and reports whether reruns have shown that to be enough.
func (x outlastedPromise) aboutAllowance(sp space.Space, try outcome.Try) (advice string, isEnough bool) {
	gap := search.WorstGap(sp, x.run, x.violation.Lease, x.last, try)
	if inThisRun := -x.violation.Margin; time.Duration(gap.Size) < inThisRun {
		return stopEarlier(inThisRun) + " in this run. Other clocks or delays may need more", false
	}

	advice = stopEarlier(time.Duration(gap.Size)) + " with the worst clocks of the space"
	switch {
	case gap.CountsFromReply:
		return "count the lease from the request: " + x.holder() + " stops later if its grant arrives late", false
	case gap.OtherLength > 0:
		const format = ". A shorter promise needs more, and their lengths vary: this one was for %v, and another for %v"
		other := time.Duration(gap.OtherLength)
		return advice + fmt.Sprintf(format, x.last.Length.Round(time.Millisecond), other.Round(time.Millisecond)), false
	case !gap.CountsFromRequest:
		return advice + ". That is enough only if the lease counts from the request", false
	}
	return advice, true
}

// stopEarlier begins the advice for a gap. It rounds the gap up, to three digits or to a millisecond, whichever is finer.
func stopEarlier(gap time.Duration) string {
	unit := min(time.Duration(arith.LastDigit(int64(gap), 3)), time.Millisecond)
	return fmt.Sprintf("stop at least %v earlier: that is the gap", (gap + unit - 1).Truncate(unit))
}
