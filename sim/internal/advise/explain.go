package advise

// This file puts together the part of a report that comes from experiments:
//
//	Cause:   the clock of c2 runs 1 % fast
//	  and    c1 could not reach c2 and c3 from 10s to 18s
//	Prevent: stop at least 80.1ms earlier: that is the gap with the worst clocks of the space
//
// Package findcause finds the causes, by removing one fault after another for as long as the run still fails. The advice then
// depends on who is to blame: the lock itself, the holder of a lease that voters have promised, or the work under a lock.

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	"driftlock/sim/internal/base/topology"
	"driftlock/sim/internal/coverage"
	"driftlock/sim/internal/findcause"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/scenario"
)

// Explain finds out by experiment why a scenario fails; nil: the failure allows no experiments.
func (d Diagnoser) Explain(o *outcome.Outcome) *findcause.Explanation {
	return d.ExplainWithin(context.Background(), o)
}

// ExplainWithin is Explain until ctx ends.
func (d Diagnoser) ExplainWithin(ctx context.Context, o *outcome.Outcome) *findcause.Explanation {
	d = d.pursuing(o)
	d.how.EndlessIn = o.EndlessLoop()
	why := d.explain(&budget{Context: ctx}, o, space.Space{})
	d.addCircumstances(o, why)
	return why
}

// explain is Explain with experiments that stay inside a space.
func (d Diagnoser) explain(b *budget, o *outcome.Outcome, sp space.Space) *findcause.Explanation {
	if !o.Shrinkable() {
		return nil
	}
	d.judge.Unfiltered = true
	why, failing := d.causes(b, o, sp)
	if b.timedOut[rulingOut] {
		why.Causes = withoutLateFaults(o, why.Causes)
	}

	switch outlasted, isOfPromise := findOutlastedPromise(o); {
	case d.blamesLock(o):
		why.Notes = append(why.Notes, lockFailure{o}.notes()...)
		why.Advice = append(why.Advice, lockFailure{o}.advice()...)
	case isOfPromise:
		if d.search != nil {
			sp = d.search.DrawnSpace()
		}
		outlasted.advise(why, sp, d.try, b.isSmall(o))
	default:
		workAdviser{diagnoser: d, budget: b, run: o, needsFault: len(why.Causes) > 0, failing: failing}.advise(why)
	}

	if len(why.Causes) == 0 {
		why.Causes = limitsMet(o)
	}
	b.noteTimeouts(why)
	return why
}

// addCircumstances adds to an explanation, which may be nil, what further runs of the code show beside the causes.
func (d Diagnoser) addCircumstances(o *outcome.Outcome, why *findcause.Explanation) {
	if why == nil || !d.judge.HasWorkload() || !o.MayRerun() {
		return
	}
	d.judge.Unfiltered = true
	startExperiment{run: o, try: d.try, isSame: d.isSame}.addTo(why)
	why.RefusedDials = dialExperiment{run: o, inspect: d.inspect}.namedDials()
}

// CauseOf returns the cause that simtest.Accept matches, which is the one that a report prints. It is for judge.Case.
// It makes no experiments with a late start: see onlyLateStart.
func CauseOf(j judge.Judge, how judge.How, o *outcome.Outcome) string {
	d := New(j)
	d.how = how
	why, _ := d.causes(&budget{Context: context.Background()}, o, j.Space())
	if len(why.Causes) == 0 {
		why.Causes = limitsMet(o)
	}
	return why.Cause()
}

// causes makes the experiments that find what a failure needs. Failing are those that have failed in the same way.
func (d Diagnoser) causes(
	b *budget, o *outcome.Outcome, sp space.Space,
) (why *findcause.Explanation, failing []scenario.Scenario) {
	d.how.NoCauses, d.judge.Unfiltered = true, true
	x := findcause.Experiments{Space: sp, IsSame: d.isSame, Try: b.limit(rulingOut, func(sc scenario.Scenario) *outcome.Outcome {
		again := d.try(sc)
		if d.isSame(o, again) {
			failing = append(failing, sc)
		}
		return again
	})}
	if d.blamesLock(o) {
		x.TrySetting = b.limit(preventing, d.try)
	}
	why = x.Why(o)
	if b.timedOut[preventing] {
		why.Prevention = nil
	}
	if x.TrySetting == nil && o.Kind != outcome.Exited {
		offsetExperiment{run: o, try: b.limit(rulingOut, d.try), isSame: d.isSame}.addTo(why)
	}
	return why, failing
}

// blamesLock reports whether a violation is explained as one of a lock, whose settings are the scenario's. It is not if the
// code has chosen a drift factor that is too small for the clocks.
func (d Diagnoser) blamesLock(o *outcome.Outcome) bool {
	return o.Violation != nil && (!d.judge.HasWorkload() || o.OfTheLock() && d.neededFactor(o) == 0)
}

// neededFactor returns the drift factor that covers the clocks of a run's space, if the code's own is too small for
// them, and otherwise 0.
func (d Diagnoser) neededFactor(o *outcome.Outcome) (ppb int64) {
	own, isOwn := o.OwnFactor()
	if !isOwn || !violatesLease(o) || !o.Drifts() {
		return 0
	}
	if d.judge.Config().HasOwnLocker || coverage.CoversDrift(own, &o.Scenario) {
		return 0
	}
	return coverage.NeededFactor(&o.Scenario)
}

// withoutLateFaults drops the causes that are aimed faults which were injected after the failure, or never.
func withoutLateFaults(o *outcome.Outcome, causes []string) []string {
	inTime, late := map[string]bool{}, map[string]bool{}
	for i, a := range o.Located().Aimed {
		isInjected := func(s history.Injection) bool { return s.Index == i && int64(s.From) <= o.At() }
		if slices.ContainsFunc(o.History.Injections, isInjected) {
			inTime[a.Says()] = true
		} else {
			late[a.Says()] = true
		}
	}
	return slices.DeleteFunc(causes, func(cause string) bool { return late[cause] && !inTime[cause] })
}

// limitsMet returns the limits of the simulator that a run has met and outlived. If a failure needs no fault, they may be
// its cause, so the report must not say that the code is wrong.
func limitsMet(o *outcome.Outcome) (causes []string) {
	const met = "no fault was needed, but the code met a limit of the simulator: "
	if client := o.Notes.WantedDescriptor; client != "" {
		causes = append(causes, met+client+" asked for the File of a socket, and simulated sockets have no descriptor")
	}
	if lacksCluster(o) {
		causes = append(causes, "Redis refused CLUSTER, and got no command with a key"+topology.Hint)
	}
	for _, path := range slices.Sorted(maps.Keys(o.Notes.Paths)) {
		if use := o.Notes.Paths[path]; use.IsWritten && len(use.Machines) > 1 {
			return append(causes, fmt.Sprintf(met+"%s and %s both used %q, because all machines share one disk",
				use.Machines[0], use.Machines[1], filepath.Base(path)))
		}
	}
	return causes
}

// lacksCluster reports whether the code has stopped at the refusal of CLUSTER. rueidis asks every server, and goes on.
func lacksCluster(o *outcome.Outcome) bool {
	isRefused := func(c history.Call) bool { return c.Trip.LacksCluster }
	hasKey := func(c history.Call) bool { return c.IsCommand() && c.Key != "" }
	return o.History != nil && slices.ContainsFunc(o.History.Calls, isRefused) && !slices.ContainsFunc(o.History.Calls, hasKey)
}
