package aim

import (
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/base/savedinput"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/scenario"
)

// This file repeats the search for each TTL of the code. No key says whether it is a lock, so a pause that outlasts a rate
// limit of 250 ms must not stand in for one that outlasts the lock of 10 s beside it.

// A timeScale is the search for one TTL. It has its own calls and its own cap, so no other TTL takes anything from it.
type timeScale struct {
	round   int               // its number among the scales
	nth     int               // the number of its TTL among those of the Lab
	ttl     clock.Duration    // to which the lengths of its faults are in proportion
	inputs  savedinput.Inputs // of its fault-free runs
	calls   callIndex
	entries int // about calls, which the cap has let in
	outages int // that are planned
}

// A callIndex has the distinct calls.
type callIndex struct {
	results map[target.CallID][]history.Result // since beginRun, by site and by stack
	first   []*plannedCall                     // those of the fault-free runs in which the clients start together
}

// beginRun makes all calls new again.
func (x *callIndex) beginRun() { x.results = map[target.CallID][]history.Result{} }

// isNew notes a call. With byResult, one with another kind of reply is new too.
func (x *callIndex) isNew(id target.CallID, result history.Result, byResult bool) bool {
	results, known := x.results[id]
	if known && (!byResult || slices.Contains(results, result)) {
		return false
	}
	x.results[id] = append(results, result)
	return true
}

// A scalePlanner makes the runs without faults for each time scale, and shows them to the other planners.
type scalePlanner struct {
	scope     *scope
	agenda    *agenda
	runs      *runner
	baselines *baselines

	// These learn from each run.
	code  *codeTraits
	draws *drawIndex
	work  *workIndex

	calls       *callPlanner
	outages     *outagePlanner
	clockSteps  *clockStepPlanner
	disruptions *disruptionPlanner
	callSites   *callSitePlanner

	all      []*timeScale // the first is that of the first TTL which the code has used
	explored []*timeScale // those of them for other inputs, which so take nothing from the cap of the first runs
}

// addScale adds the scale for the nth TTL of the Lab. Its first fault-free run sets its ttl.
func (sp *scalePlanner) addScale(nth int) *timeScale {
	scale := &timeScale{round: len(sp.all), nth: nth}
	sp.all = append(sp.all, scale)
	return scale
}

// exploredScale returns the scale for the TTL of a run with other inputs. It knows the calls of the first fault-free runs.
func (sp *scalePlanner) exploredScale(r *outcome.Outcome) *timeScale {
	ttl := r.Scenario.Lock.TTL
	fits := func(scale *timeScale) bool { return isSimilar(scale.ttl, ttl) }
	if i := slices.IndexFunc(sp.explored, fits); i >= 0 {
		return sp.explored[i]
	}
	usual := slices.IndexFunc(sp.all, fits)
	scale := sp.addScale(0)
	scale.ttl = ttl
	scale.calls.beginRun()
	if usual >= 0 {
		for id, results := range sp.all[usual].calls.results {
			scale.calls.results[id] = slices.Clone(results)
		}
	}
	sp.explored = append(sp.explored, scale)
	return scale
}

// isSimilar reports whether faults that fit one TTL fit the other too. Code may add jitter to a TTL, and then has many.
func isSimilar(a, b clock.Duration) bool { return 2*max(a, b) < 3*min(a, b) }

func (sp *scalePlanner) hasScale(ttl clock.Duration) bool {
	return slices.ContainsFunc(sp.all, func(scale *timeScale) bool { return isSimilar(scale.ttl, ttl) })
}

// aimsOutageOf reports whether the search has outages that outlast some time.
func (sp *scalePlanner) aimsOutageOf(length clock.Duration) bool {
	return slices.ContainsFunc(sp.all, func(scale *timeScale) bool { return 2*scale.ttl > length })
}

// planOtherScales plans the faults for each further TTL that random scenarios are drawn for, and for each heartbeat's.
func (sp *scalePlanner) planOtherScales() {
	if sp.scope.settings.HasTTL {
		return
	}
	for nth := 0; nth < len(sp.runs.TTLs()); nth++ { // a fault-free run may add one
		if !sp.hasScale(clock.Duration(sp.runs.TTLs()[nth])) {
			sp.runWithoutFaults(sp.addScale(nth))
		}
	}
	for _, heartbeat := range sp.code.renewed {
		sp.planLease(clock.Duration(heartbeat.TTL))
	}
}

// planLease plans the faults that outlast a lease for which no scenario is drawn: a heartbeat, or a lease outside of Redis.
// A test that names its lock keys gets only the outages.
func (sp *scalePlanner) planLease(ttl clock.Duration) {
	if sp.scope.settings.HasTTL || sp.scope.OnlyMargin || sp.scope.OfProperty || sp.hasScale(ttl) || !sp.scope.settings.IsService {
		return
	}
	scale := sp.addScale(0)
	scale.ttl = ttl
	for _, known := range sp.all[0].calls.first {
		t := &plannedCall{Target: known.Target, about: known.about, commits: known.commits, scale: scale, isLast: true}
		t.Scenario.Lock.TTL = max(t.Scenario.Lock.TTL, ttl) // a pause excuses a section for so long
		sp.outages.planOutages(t)
		if len(sp.scope.Options.LockKeys) == 0 {
			sp.calls.planFaults(t, callsTogether, func(kind fault.AimedKind) bool { return kind.Lengths&fault.Outlasting != 0 })
		}
	}
}

// runWithoutFaults makes the fault-free runs of a time scale, and plans what follows from them.
func (sp *scalePlanner) runWithoutFaults(scale *timeScale) {
	for i, clocks := range sp.baselines.offsets() {
		together := func() scenario.Scenario { return scale.withInputs(sp.baselines.togetherWith(clocks, scale.nth)) }
		r := sp.faultFreeRun(together, true)
		if sp.draws.hasInputs && scale.inputs.Seed == 0 && sp.scope.FirstSeed > 1 && !sp.scope.OnlyMargin {
			scale.inputs.Seed = sp.scope.FirstSeed
			r = sp.faultFreeRun(together, true)
		}
		scale.ttl = together().Lock.TTL
		scale.calls.beginRun()
		if r != nil && !sp.scope.OnlyMargin {
			sp.calls.planCalls(r, scale, callsTogether, 0)
			if i == 0 { // the rest is planned once, and not for each offset of the clocks
				sp.clockSteps.planClockSteps(r, scale)
				sp.disruptions.see(r)
				if scale.round == 0 {
					sp.callSites.planCallSites(r.Scenario)
				}
			}
		}

		r = sp.faultFreeRun(func() scenario.Scenario { return scale.withInputs(sp.baselines.inTurns(clocks, scale.nth)) }, false)
		if r != nil && rules.IsService(&r.Scenario) {
			scale.calls.beginRun() // with rivals that come later, the same fault has other effects
		}
		if r != nil && !sp.scope.OnlyMargin {
			sp.calls.planCalls(r, scale, callsInTurns, 0)
		}
	}
}

// planRivalries repeats the search with the inputs of some kinds of work. A fault at a lock shows nothing unless a
// rival wants the same lock.
func (sp *scalePlanner) planRivalries() {
	const rivalries = 3 // how many kinds of work get a search of their own, in which all clients draw what leads there
	var work []workInputs
	for _, w := range slices.Backward(sp.draws.work) { // the rarest first
		if !w.isFoundByEachShard || sp.scope.Shard.Index <= 1 {
			work = append(work, w)
		}
	}
	work = slices.CompactFunc(work, func(a, b workInputs) bool {
		return a.inputs.Seed == b.inputs.Seed && a.inputs.Like == b.inputs.Like
	})
	for _, w := range work[:min(len(work), rivalries)] {
		nth, longest := 0, time.Duration(0)
		for i, ttl := range sp.runs.TTLs() {
			if ttl > longest && slices.Contains(w.ttls, ttl) {
				nth, longest = i, ttl
			}
		}
		scale := sp.addScale(nth)
		scale.inputs = w.inputs
		sp.runWithoutFaults(scale)
	}
}

// faultFreeRun makes one if there is time, and returns it if it has passed.
func (sp *scalePlanner) faultFreeRun(draw func() scenario.Scenario, together bool) *outcome.Outcome {
	if sp.runs.Status() == target.Late {
		sp.agenda.Plan.Add(&searchplan.Entry{Subject: searchplan.Call, Name: "the calls of a run without faults"}).End(searchplan.OutOfTime)
	}
	if sp.runs.Status() != target.Searching {
		return nil
	}
	return sp.learnFrom(sp.runs.FaultFree(draw, together))
}

// learnFrom notes what a fault-free run shows about the code. It returns nil unless the run has passed.
func (sp *scalePlanner) learnFrom(r *outcome.Outcome) *outcome.Outcome {
	if r == nil || r.Failed() && (!sp.scope.OnlyMargin || sp.runs.hasFailed()) {
		sp.runs.HandOverFailures()
		return nil
	}
	sp.work.see(r, true)
	sp.code.learn(r, sp.scope.settings.HasTTL)
	sp.draws.noteDraws(r)
	return r
}

// seekHiddenWork makes a run without the forced faults, if the fault-free runs have shown no marked work with them.
func (sp *scalePlanner) seekHiddenWork(scale *timeScale) {
	if sp.scope.settings.IsService && len(sp.work.firsts) == 0 && len(sp.scope.forcedClasses()) > 0 {
		sp.faultFreeRun(func() scenario.Scenario { return scale.withInputs(sp.baselines.withWorstClocks(space.Clocks{}, 2)) }, false)
	}
}

// planAfterFault plans what follows from a run that has passed with a fault at a call.
func (sp *scalePlanner) planAfterFault(r *outcome.Outcome, t *plannedCall) {
	sp.calls.planCalls(r, t.scale, callsAfterFaults, t.depth+1)
	sp.planHeartbeats(r)
}

// planHeartbeats plans the faults for the leases that only a run with a fault renews. Code may be done at once without one.
func (sp *scalePlanner) planHeartbeats(r *outcome.Outcome) {
	known := len(sp.code.renewed)
	sp.code.noteRenewals(r, false)
	for _, heartbeat := range sp.code.renewed[known:] {
		sp.planLease(clock.Duration(heartbeat.TTL))
	}
}

func (scale *timeScale) withInputs(sc scenario.Scenario) scenario.Scenario {
	actions := sc.Inputs.Steps
	sc.Inputs = scale.inputs
	sc.Inputs.Steps = max(sc.Inputs.Steps, actions)
	return sc
}
