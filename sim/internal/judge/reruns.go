package judge

import (
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/scenario"
)

// One run is not always enough to blame the code, or to clear it. This file makes the reruns that decide.
//
// Say the code calls p.Fatalf just after the run has ended at 60s. The end itself may be the reason, because it cuts a
// wait short. So the scenario is repeated with at least twice the length, and that run replaces the first. A violation
// with a wall clock is likewise repeated with the clock that the lock uses in production.
//
// The opposite case is a saved failure that passes in a new process. Libraries set themselves up on first use, which
// changes the order of goroutines. So the file is run up to three more times, until it fails or two runs in a row have
// the same hash.

// A Scope says how far the reruns of a scenario may go.
type Scope uint8

const (
	// AsItIs adds no fault. It is for a scenario file, whose run is reported.
	AsItIs Scope = iota

	// OwnFaults also aims a pause that the scenario has, and that of ForCorrectness. It is for a scenario that the
	// user has drawn, or a sweep.
	OwnFaults

	// Drawn is OwnFaults for a random scenario of a Search. It also corrects what is unfair to the code.
	Drawn

	// Aimed is for the other scenarios of a Search. It only corrects what is unfair.
	Aimed
)

// A Ruling is what came of a scenario and its reruns.
type Ruling struct {
	Original *outcome.Outcome // of the scenario itself
	Final    *outcome.Outcome // the first failure; or else the run that stands for the scenario, which may be a longer one

	Variants []*outcome.Outcome // the runs of near misses that have passed
}

// Rule runs a scenario and its reruns, which may excuse its failure, or find one that it came close to.
func (j Judge) Rule(sc scenario.Scenario, scope Scope, how How) Ruling {
	t := trial{j, how, scope}
	ruling := t.runUntilSure(sc)
	if ruling.Final.IsDropped {
		return ruling
	}
	for _, r := range nearMisses {
		if !ruling.Final.Failed() && slices.Contains(r.in, scope) {
			t.runVariants(&ruling, r.variants(j.nearMiss(ruling.Final)))
		}
	}
	t.Unfiltered = true // a property may not drop the runs that follow, or that would count as their pass
	if scope != AsItIs {
		ruling.Final = t.confirmFindings(ruling.Final)
	}
	t.blameMixedClocks(ruling.Final)
	ruling.Final.Spared = j.spared // a rerun may have added to the list
	return ruling
}

// runUntilSure makes the runs that it takes to believe a failure, or the pass of a saved one.
func (t trial) runUntilSure(sc scenario.Scenario) Ruling {
	if t.scope == AsItIs {
		t.Insists, t.Inspect = true, true
	}
	r := t.runOrReplace(sc)
	if r.Final.IsDropped {
		return r
	}
	t.Unfiltered = true
	if t.scope == AsItIs {
		return t.untilWarm(r)
	}
	if placed, ok := withPlacedPreemptions(r.Final); ok {
		r.Final = t.Supersede(r.Final, t.placedOrNot(placed, r.Final.Scenario), rules.FirstUse)
	}
	r.Final = t.awaitRecovery(r.Final)
	return r
}

// runOrReplace runs a scenario, and then each of the replacements that the run calls for.
func (t trial) runOrReplace(sc scenario.Scenario) Ruling {
	original := t.run(sc)
	final := original
	t.Unfiltered = true
	for _, r := range replacements {
		if !slices.Contains(r.in, t.scope) || final.Violation != nil && !r.Covers(final.Violation.Invariant) {
			continue
		}
		if variant, ok := r.variant(t.Judge, final); ok {
			final = t.Supersede(final, t.run(variant), r.Excuse)
		}
	}
	return Ruling{Original: original, Final: final}
}

// replacements are the excuses that only another run can decide. That run then stands for the first. Its
// scenario is an ordinary one, so it is shrunk, explained and saved like any other.
var replacements = []struct {
	rules.Excuse
	in      []Scope
	variant func(Judge, *outcome.Outcome) (_ scenario.Scenario, ok bool)
}{
	{rules.FatalAfterEnd, []Scope{AsItIs, OwnFaults, Drawn, Aimed}, Judge.longer},
	{rules.WallClockLock, []Scope{Drawn, Aimed}, Judge.withBootClocks},
}

// longer returns a longer scenario if the code has called p.Fatalf after the end of a run. Its run shows whether only
// that end was the reason.
func (Judge) longer(o *outcome.Outcome) (_ scenario.Scenario, ok bool) {
	sc := o.Scenario
	sc.Until = min(clock.Duration(2*max(o.AfterEnd.FailedAt, sc.Last())), scenario.MaxSpan)
	return sc, !o.Failed() && o.AfterEnd.FailedAt != 0
}

// withBootClocks gives every client the clock that never jumps or stops.
//
// In some scenarios p.Clock is a wall clock, so that a step changes its durations and its timers. The lock's clock
// ignores steps in production, and correct code that waits on it would be blamed for waking early. So a violation must
// recur with the lock's real clock.
func (j Judge) withBootClocks(o *outcome.Outcome) (sc scenario.Scenario, ok bool) {
	underLock := j.hasWorkload && o.Kind == outcome.Violated && o.Has(history.Wanted) && !o.OfTheLock()
	readsWall := func(c scenario.Client) bool { return c.ProgramClock == scenario.Wall }
	if !underLock || !slices.ContainsFunc(o.Scenario.Clients, readsWall) {
		return sc, false
	}
	sc = o.Scenario.Clone()
	for i := range sc.Clients {
		sc.Clients[i].ProgramClock = ""
	}
	return sc, true
}

// untilWarm runs a saved failure again for as long as it passes, and differs from the run before. It was found in a
// process whose libraries had long set themselves up. Doing so on first use changes the order of goroutines and maps.
func (t trial) untilWarm(r Ruling) Ruling {
	const most = 3
	sc := r.Original.Scenario
	if !t.hasWorkload || !wasFailure(&sc) {
		return r
	}
	for range most {
		if r.Final.Failed() || len(r.Final.Accepted) > 0 {
			break
		}
		before := r.Final.History.Hash()
		r = t.runOrReplace(sc)
		if !r.Final.Failed() && r.Final.History.Hash() == before {
			break
		}
	}
	return r
}

// withPlacedPreemptions returns the scenario of a failure with each preemption aimed at the call site that it has hit. A
// call site that only the first run of a process reaches is not reached again, so that failure does not count.
func withPlacedPreemptions(o *outcome.Outcome) (_ scenario.Scenario, ok bool) {
	sc := o.Scenario.Clone()
	for i, a := range sc.Aimed {
		if visits := o.Notes.Injected[i]; a.Kind == fault.Preempt && a.Key == "" && len(visits) > 0 {
			sc.Aimed[i], ok = target.Preemption(&sc, visits[0]), true
		}
	}
	return sc, ok && o.MayRerun()
}

// placedOrNot returns the run of a failure whose random preemptions have got their call sites, unless it then passes.
func (t trial) placedOrNot(placed, unplaced scenario.Scenario) *outcome.Outcome {
	t.Insists = true
	if o := t.runOrReplace(placed).Final; o.Failed() {
		return o
	}
	return t.runOrReplace(unplaced).Final
}
