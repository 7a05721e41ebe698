package aim

import (
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/goruntime/callsite"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/run/notes"
	"driftlock/sim/scenario"
)

// This file aims at the call sites where code reads the clock or locks a mutex. It preempts a goroutine at each, in a run of
// its own, and lets the clocks tick.

// maxCallSites is how many call sites are tried: the user's own, and those in dependencies.
var maxCallSites = map[tier]int{ownCallSites: 120, otherCallSites: 24}

// A callSitePlanner plans those runs.
type callSitePlanner struct {
	scope  *scope
	agenda *agenda
	runs   *runner

	seen    map[callsite.Point]bool // the call sites at which a preemption is planned
	planned map[tier]int            // how many they are
}

func newCallSitePlanner(scope *scope, agenda *agenda, runs *runner) *callSitePlanner {
	return &callSitePlanner{scope: scope, agenda: agenda, runs: runs, seen: map[callsite.Point]bool{}, planned: map[tier]int{}}
}

// planNewCallSites plans the faults at the call sites that only the inputs of a surveyed run lead to.
func (pp *callSitePlanner) planNewCallSites(r *outcome.Outcome) {
	if !pp.scope.OnMachines || !pp.scope.settings.IsService || !pp.scope.settings.AllowsAimed(fault.Preempt) {
		return
	}
	isKnown := func(v notes.Visit) bool { return pp.seen[v.Point] }
	pp.planPreemptions(r.Scenario, slices.DeleteFunc(slices.Clone(r.Notes.Contended), isKnown))
}

// planCallSites plans the faults in the code of a fault-free scenario.
func (pp *callSitePlanner) planCallSites(sc scenario.Scenario) {
	if !pp.scope.OnMachines || !pp.scope.settings.IsService {
		return
	}
	pp.planTicks(sc)
	survey := &searchplan.Entry{Subject: searchplan.CallSite, Name: "the lines at which a goroutine can be preempted"}
	if !pp.scope.settings.AllowsAimed(fault.Preempt) {
		survey.Fault = fault.Preempt
		pp.agenda.add(survey).End(searchplan.RuledOut)
		return
	}
	run := func() searchplan.Reason { return pp.survey(sc) }
	pp.agenda.queue(job{Entry: pp.agenda.add(survey), priority: priority{tier: ownCallSites}, run: run})
}

func (pp *callSitePlanner) planTicks(sc scenario.Scenario) {
	pp.agenda.plan(&searchplan.Entry{Subject: searchplan.Machine, Name: "each clock", Fault: fault.Tick}, priority{tier: clockSteps, rank: 1}, func() searchplan.Reason {
		ticking, ok := sc, true
		for _, c := range sc.Clients {
			if ok && c.Store == "" && !c.User {
				ticking, ok = space.Admit(pp.scope.Space, ticking, scenario.Aimed{Kind: fault.Tick, On: c.Name}, 0)
			}
		}
		return pp.runs.once(ticking, ok)
	})
}

// survey runs a fault-free scenario again, and plans a preemption at each call site where another goroutine could overtake.
// The run before it has filled the libraries' caches, so it sees no call site that only the first run of a process reaches.
func (pp *callSitePlanner) survey(sc scenario.Scenario) searchplan.Reason {
	r := pp.runs.Survey(func() scenario.Scenario { return sc })
	if r == nil || r.Failed() {
		return searchplan.OK
	}
	pp.agenda.inEachShard(pp.runs, func() { pp.planPreemptions(sc, slices.Clone(r.Notes.Contended)) })
	return searchplan.OK
}

// planPreemptions plans one at the first visit of each call site. Deepen adds the later visits.
func (pp *callSitePlanner) planPreemptions(sc scenario.Scenario, visits []notes.Visit) {
	slices.SortStableFunc(visits, func(a, b notes.Visit) int { return int(a.Owner) - int(b.Owner) })
	seen, planned := pp.seen, pp.planned
	for _, v := range visits {
		e, p := &searchplan.Entry{Subject: searchplan.CallSite, Name: v.Line, Fault: fault.Preempt}, priority{tier: otherCallSites}
		if v.Owner == callsite.User {
			p = priority{tier: ownCallSites}
		}
		switch run := pp.preemption(e, sc, v); {
		case !seen[v.Point]:
			seen[v.Point] = true
			planned[p.tier]++
			pp.agenda.planWithin(planned[p.tier] <= maxCallSites[p.tier], e, p, run)
		case pp.agenda.deal(e, priority{}):
			pp.agenda.forDeepen(func() { pp.agenda.plan(e, p, run) })
		}
	}
}

func (pp *callSitePlanner) preemption(e *searchplan.Entry, sc scenario.Scenario, v notes.Visit) (run func() searchplan.Reason) {
	return func() searchplan.Reason {
		preempted, ok := space.Admit(pp.scope.Space, sc, target.Preemption(&sc, v), clock.Duration(v.At))
		if !ok {
			return searchplan.NoRoom
		}
		switch r := pp.runs.try(preempted, true); {
		case r == nil && pp.runs.Status() == target.Late:
			return searchplan.OutOfTime
		case r != nil && !lastAimedWasInjected(r):
			return searchplan.Missed
		}
		e.Injected++
		return searchplan.OK
	}
}
