package aim

import (
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/scenario"
)

// This file plans the faults at the calls of a run. Each distinct call gets each kind of fault, in a run of its own. Say that a
// run without faults has these calls:
//
//	c1  SET lock NX   at job.go:12
//	c2  SET lock NX   at job.go:12   distinct only if its result differs, as when it is refused
//	c1  DEL lock      at job.go:30
//
// Then one run loses the reply to the first SET, another pauses c1 before its DEL, and so on. If the lost reply makes the code
// send a GET that no run has shown yet, that call gets its faults in turn, on top of the first.
//
// Each pair of a call and a fault is a job in the search's queue. Time may run out, so the order matters. Jobs are sorted by
// round (one for each TTL of the code), then by tier (a group, such as callsTogether), and then by the rank of the fault.

// A callPlanner plans those runs.
type callPlanner struct {
	scope  *scope     // says which faults the test allows
	agenda *agenda    // the queue of jobs. Each has an entry, from which the summary says what was tried
	draws  *drawIndex // knows which keys may be drawn, so that each value doesn't make a new call

	trials   *faultTrials    // makes the runs of one fault at one call
	outages  *outagePlanner  // plans longer outages that begin at a call
	silences *silencePlanner // plans connections that stay silent, if the test has not asked for those
	startUp  startUpCalls    // the calls that a service makes before it listens, which have a smaller cap
}

// MaxEntries is how many pairs of a call and a fault are tried for each TTL. It bounds the time of a pass for a large program.
const MaxEntries = 480

// A plannedCall is a call that gets faults.
type plannedCall struct {
	target.Target // the call, and the scenario in which it was seen

	scale        *timeScale       // the part of the search for one TTL: its round, its known calls, and its count of entries
	isLast       bool             // the calls that a fault at it brings to light get no faults
	about        searchplan.Entry // what its entries have in common
	callee       scenario.Client  // the zero value for a Redis server
	commits      bool             // a store has committed writes for it
	depth        int              // how many aimed faults it takes to get to the call
	replyTimeout *clock.Duration  // how long the code waits for its reply; nil: not known yet; 0: longer than any delay
}

// plannedCallAt returns the nth call of a run as a target.
func plannedCallAt(r *outcome.Outcome, n int, id target.CallID, scale *timeScale, depth int) *plannedCall {
	about := searchplan.Entry{Subject: searchplan.Call, Name: id.String(), Call: id.Hash()}
	t := &plannedCall{Target: r.Target(n), scale: scale, about: about, depth: depth, commits: r.Notes.Call(n).Commits}
	if t.ToPeer {
		t.callee = *event.Callee(r.History, &t.Call)
	}
	return t
}

// planCalls plans the faults at the new calls of a run that has depth aimed faults. The tier t says what run that is:
// callsTogether and callsInTurns are for fault-free runs, in which the clients start at once or one after another.
func (cp *callPlanner) planCalls(r *outcome.Outcome, scale *timeScale, t tier, depth int) {
	for n := range r.History.Calls {
		c := &r.History.Calls[n]
		if !target.CanBeHit(r.History, c) {
			continue
		}
		id := cp.draws.withKnownKey(r, r.IDOf(n))
		id.MayBeLost = cp.scope.mayLose(c)
		if event.IsPing(c) { // a pool makes one before any statement, and hides its failure
			id = target.CallID{Name: c.Name, Site: event.Callee(r.History, c).Name}
		}
		if isOfStartUp(r, n) {
			cp.planStartUp(plannedCallAt(r, n, id, scale, depth), id)
			continue
		}

		// A call is new if its line of code is, or else if its callers are. Without faults, a new result also counts.
		newSite := scale.calls.isNew(id.BySite(), c.Result, depth == 0)
		newStack := scale.calls.isNew(id.ByStack(), c.Result, false)
		if !newSite && !newStack {
			continue
		}
		planned := plannedCallAt(r, n, id, scale, depth)
		if t == callsTogether { // only the first fault-free runs also get outages
			scale.calls.first = append(scale.calls.first, planned)
			cp.outages.planOutages(planned)
		}
		switch {
		case depth >= cp.agenda.Depth(): // too many faults in one run, unless the search has time to spare
			cp.agenda.postpone(new(planned.about), searchplan.TooDeep, func() { cp.planFaults(planned, callsAfterFaults, anyKind) })
		case newSite:
			cp.planFaults(planned, t, anyKind)
		case t == callsTogether: // only its callers are new, so it gets a later tier
			cp.planFaults(planned, callersTogether, anyKind)
		default:
			cp.planFaults(planned, otherCallers, anyKind)
		}
	}
}

func anyKind(fault.AimedKind) bool { return true }

// planFaults plans each wanted kind of fault that fits a call.
func (cp *callPlanner) planFaults(planned *plannedCall, t tier, isWanted func(fault.AimedKind) bool) {
	for _, kind := range fault.AimedKinds {
		rank, afterCheck := planned.rankOf(kind), cp.scope.isAfterCheck(kind, planned)
		if rank == 0 || !isWanted(kind) || planned.IsSpared(kind) {
			continue
		}
		// A test with ForCorrectness has asked for a pause between the check of a lease and the work, so the next two
		// limits do not apply to that pause.
		if !afterCheck && !cp.scope.fits(kind, planned) {
			continue
		}
		e := planned.about
		e.Fault = kind.Name
		if !afterCheck && !cp.scope.settings.AllowsAimed(scenario.AimedKind(kind.Name)) {
			cp.ruleOut(&e, kind)
			continue
		}
		if kind.Name == fault.Silence && !cp.scope.settings.Allows(fault.Silence) {
			cp.silences.planSilence(&e, planned, t == startUp)
			continue
		}
		run := func() searchplan.Reason { return cp.trials.run(&e, planned, kind) }
		cp.agenda.plan(&e, priority{planned.scale.round, t, rank}, run)
		if t == startUp {
			cp.capStartUp()
			continue
		}
		planned.scale.entries++
		cp.applyCap(planned.scale)
	}
}

// rankOf returns the rank of a kind of fault at the call, with 1 for the likeliest cause of a bug, or 0 to skip it.
func (t *plannedCall) rankOf(kind fault.AimedKind) int {
	if t.ToPeer { // to another program, and not to Redis
		return kind.PeerRank
	}
	return kind.Rank
}

// ruleOut ends an entry whose fault the space lacks. If a test must opt in to that fault, the entry says that it has not.
func (cp *callPlanner) ruleOut(e *searchplan.Entry, kind fault.AimedKind) {
	if isAsked := kind.Victim == fault.Receiver && cp.scope.settings.Survivors > 0; kind.OptIn == "" || isAsked {
		cp.agenda.add(e).End(searchplan.RuledOut)
	} else {
		cp.agenda.add(e).End(searchplan.NotAsked)
	}
}

// applyCap drops the least promising entry about a call, if its round has more than MaxEntries.
func (cp *callPlanner) applyCap(scale *timeScale) {
	counts := func(j job) bool {
		hasOwnCap := slices.Contains([]tier{firstSilences, outages, lateOutages, unaskedSilences, startUp}, j.tier)
		return j.Subject == searchplan.Call && j.round == scale.round && !hasOwnCap && j.Fault != searchplan.OtherInputs
	}
	for scale.entries > MaxEntries && cp.agenda.dropLast(counts) {
		scale.entries--
	}
}
