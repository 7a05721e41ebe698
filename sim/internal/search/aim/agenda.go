package aim

import (
	"cmp"
	"slices"

	"driftlock/sim/internal/coverage/searchplan"
)

// This file keeps the list of what the aimed search has yet to do. A search has more targets than time, so the order decides
// what it finds. Say that the runs without faults show 40 calls and one critical section. The planners then add some 400 jobs,
// which run by tier: first a few steps of the clocks and the outage tests, then the faults at calls, and then the margins.
//
// Each job has an entry in the search plan, from which the summary says what was tried. A job that is beyond a cap, or for
// which time has run out, is kept for Deepen.

// An agenda has the jobs of one search, and its search plan.
type agenda struct {
	*searchplan.Plan
	dealer dealer

	pending []job // the most promising first
	running *job  // nil between jobs
	later   []postponed
	isOver  bool // the jobs have run, so a new entry can't get its turn
}

// A job is what is left to do for a pending entry.
type job struct {
	*searchplan.Entry
	priority
	run      func() searchplan.Reason // Done, unless it has skipped the entry
	isOthers bool                     // another shard has it. It still counts for the cap
}

// A priority orders jobs, by its fields. The lower is the more promising.
type priority struct {
	round int // the number of its time scale
	tier  tier
	rank  int
}

// A tier is a group of jobs, in the order in which they run. The tiers before the calls are small, and find much for
// their cost.
type tier uint8

const (
	requiredMargins tier = iota // the test fails without them
	firstSilences               // one for each host
	clockSteps
	disruptions
	outages
	firstRaces       // the exploration, the races and the first margins of a short search
	callsTogether    // the calls of clients that start together
	callsInTurns     // the same with rivals that come later
	callersTogether  // calls that differ from those only in their callers
	ownCallSites     // preemptions in the user's code
	callsAfterFaults // calls that only a fault brings to light
	races
	startUp        // the calls that a service makes before it listens
	otherCallSites // preemptions in dependencies
	otherCallers   // all else that differs only in its callers
	margins
	edges       // other faults at the edge of a lease
	lateOutages // those of a short search, and those for a heartbeat that only a fault has shown
	unaskedSilences
	exploration // fault-free runs with other inputs
)

func (p priority) compare(other priority) int {
	return cmp.Or(cmp.Compare(p.round, other.round), cmp.Compare(p.tier, other.tier), cmp.Compare(p.rank, other.rank))
}

// plan adds an entry to the search plan, with the job that will end it.
func (a *agenda) plan(e *searchplan.Entry, p priority, run func() searchplan.Reason) {
	isOurs := a.deal(e, p)
	if isOurs {
		a.Plan.Add(e)
	}
	a.queue(job{e, p, run, !isOurs})
}

// planWithin is plan for an entry that may be beyond a cap.
func (a *agenda) planWithin(isWithin bool, e *searchplan.Entry, p priority, run func() searchplan.Reason) {
	if isWithin || a.Lifted {
		a.plan(e, p, run)
		return
	}
	a.postpone(new(*e), searchplan.Capped, func() { a.plan(e, p, run) })
}

func (a *agenda) queue(j job) {
	at, _ := slices.BinarySearchFunc(a.pending, j.priority, func(j job, p priority) int { return cmp.Or(j.compare(p), -1) })
	a.pending = slices.Insert(a.pending, at, j)
}

// A postponed job is one that the usual search has skipped. Deepen removes its entry, and plans it again.
type postponed struct {
	entry *searchplan.Entry // may be nil
	plan  func()
}

// postpone adds an entry that is skipped, unless there is time for Deepen.
func (a *agenda) postpone(e *searchplan.Entry, why searchplan.Reason, plan func()) {
	if a.deal(e, priority{}) {
		a.Plan.Add(e).End(why)
		a.later = append(a.later, postponed{e, plan})
	}
}

// drop is postpone for a job that was planned.
func (a *agenda) drop(j job, why searchplan.Reason) {
	if j.isOthers {
		return
	}
	if j.Subject == searchplan.CallSite && !slices.Contains(a.Entries, j.Entry) { // the survey, which each shard needs
		a.Plan.Add(j.Entry)
	}
	j.End(why)
	a.later = append(a.later, postponed{j.Entry, func() {
		j.State, j.Reason = searchplan.Pending, searchplan.OK
		a.plan(j.Entry, j.priority, j.run)
	}})
}

// dropLast drops the least promising pending job of some sort, unless the caps are lifted. It reports whether it has.
func (a *agenda) dropLast(is func(job) bool) bool {
	for i := len(a.pending) - 1; i >= 0 && !a.Lifted; i-- {
		if is(a.pending[i]) {
			a.drop(a.pending[i], searchplan.Capped)
			a.pending = slices.Delete(a.pending, i, i+1)
			return true
		}
	}
	return false
}

// forDeepen keeps a function that plans more jobs, which have no entry yet.
func (a *agenda) forDeepen(plan func()) { a.later = append(a.later, postponed{plan: plan}) }

// planPostponed lifts the caps, and plans again all that was postponed.
func (a *agenda) planPostponed() {
	later := a.later
	a.later, a.Lifted, a.isOver = nil, true, false
	replaced := map[*searchplan.Entry]bool{}
	for _, p := range later {
		replaced[p.entry] = true
	}
	a.Entries = slices.DeleteFunc(a.Entries, func(e *searchplan.Entry) bool { return replaced[e] })
	for _, p := range later {
		p.plan()
	}
}
