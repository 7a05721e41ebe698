package aim

import (
	"cmp"
	"math"
	"slices"

	"driftlock/clock"
	shards "driftlock/internal/job"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/run/notes"
	"driftlock/sim/internal/search/race"
	"driftlock/sim/node"
	"driftlock/sim/scenario"
)

// This file connects package race to the aimed search. That package looks for two actions that conflict, such as "refund" and
// "ship" of one order, and writes scripts in which a fault holds one up while the other runs. It learns the actions from the
// runs that have explored the inputs. Here it gets its budget, its entries in the plan, and the faults that it may use.

// racingRuns is how many scripts all shards run together, and shortRacingRuns the same for a short search. They trade the time
// of a pass for the tries that each candidate gets.
const racingRuns, shortRacingRuns = 540, 150

// A racePlanner has the search for races, and the entry of each of its candidates.
type racePlanner struct {
	scope  *scope
	agenda *agenda
	runs   *runner
	scales *scalePlanner

	*race.Scripter
	entries  []*searchplan.Entry
	isRacing bool // its scripts are running
}

// seeRaces passes a run without faults to the Scripter, which learns the actions from it.
func (rp *racePlanner) seeRaces(r *outcome.Outcome) {
	if rp.Scripter == nil {
		rp.Scripter = race.New(rp.scope.InputSeed, rp.scope.Shard)
	}
	h := r.History
	rp.See(r, func(n int) race.Target {
		return racingTarget{rp.scope, rp.runs, plannedCallAt(r, n, target.CallID{}, nil, 0), int(h.Event(h.Calls[n].Step).Node)}
	})
}

// planRaces plans the scripts. Deepen runs those that are left.
func (rp *racePlanner) planRaces() {
	if rp.Scripter == nil || len(rp.Candidates) == 0 {
		return
	}
	runs, p := uint64(racingRuns), priority{tier: races}
	if rp.scope.IsShort {
		runs, p.tier = shortRacingRuns, firstRaces
	}
	plan := func(p priority, runs int) {
		e := &searchplan.Entry{Subject: searchplan.Call, Name: "the races among actions", Fault: searchplan.OtherInputs}
		rp.agenda.plan(e, p, func() searchplan.Reason { return rp.race(runs) })
	}
	plan(p, int(cmp.Or(rp.scope.Shard, shards.Whole).Share(runs)))
	rp.agenda.forDeepen(func() { plan(priority{tier: races}, math.MaxInt/2) })
}

func (rp *racePlanner) race(runs int) searchplan.Reason {
	rp.isRacing = true
	defer func() { rp.isRacing = false }()
	b := race.Budget{Runs: runs, TTLs: []clock.Duration{rp.scales.all[0].ttl}}
	for _, ttl := range rp.runs.TTLs() {
		if !rp.scope.settings.HasTTL && ttl <= notes.LongestLease && !slices.Contains(b.TTLs, clock.Duration(ttl)) {
			b.TTLs = append(b.TTLs, clock.Duration(ttl))
		}
	}
	b.LongestDelay = target.OutlastingTTLs * slices.Max(b.TTLs)
	b.GoesOn = func() bool {
		rp.runs.HandOverFailures()
		return rp.runs.Status() == target.Searching
	}
	rp.Run(b)
	rp.noteCandidates()
	if rp.runs.Status() == target.Late {
		return searchplan.OutOfTime
	}
	return searchplan.OK
}

// noteCandidates records in the search plan whether each candidate got its fault.
func (rp *racePlanner) noteCandidates() {
	for i, c := range rp.Candidates {
		if i == len(rp.entries) {
			rp.entries = append(rp.entries, rp.agenda.Plan.Add(new(searchplan.Entry)))
		}
		e := rp.entries[i]
		*e = searchplan.Entry{Subject: searchplan.Race, Name: c.Name, Call: c.ID, Fault: searchplan.Audited}
		if c.IsConflict {
			e.Fault = searchplan.Conflict
		}
		switch {
		case c.Injected > 0:
			e.End(searchplan.OK)
		case c.Tries > 0:
			e.End(searchplan.NoRoom)
		default:
			e.End(searchplan.Capped)
		}
	}
}

// racingTarget implements race.Target.
type racingTarget struct {
	*scope
	lab    Lab
	call   *plannedCall
	server int // the number of the Redis server, if the call is a command
}

func (t racingTarget) Allows(name string) bool {
	if name == race.DataLoss {
		return t.mayLoseData()
	}
	kind := fault.Aimed(name)
	return t.call.rankOf(kind) > 0 && !t.call.IsSpared(kind) && t.fits(kind, t.call) && t.settings.AllowsAimed(scenario.AimedKind(name))
}

func (t racingTarget) Inject(sc scenario.Scenario, kind string, lasts, faultsEnd clock.Duration) *outcome.Outcome {
	sc = t.settings.Lengthen(sc, faultsEnd)
	if kind == race.DataLoss {
		return t.loseData(sc, lasts)
	}
	sc, ok := t.WithAimed(sc, &t.call.Target, kind, lasts)
	if !ok {
		return nil
	}
	if r := t.lab.Try(sc); r != nil && lastAimedWasInjected(r) && r.Notes.Inputs != nil {
		return r
	}
	return nil
}

// mayLoseData reports whether the call writes to a Redis server that may crash and forget.
func (t racingTarget) mayLoseData() bool {
	isWrite := t.call.IsCommand() && t.call.Trip.Wrote
	mayCrash := t.settings.IsService && t.settings.Allows(fault.Crash)
	return isWrite && mayCrash && t.call.Scenario.Nodes[t.server].Persistence != node.Always
}

// loseData is Inject for race.DataLoss. The server stays down for longer than any lease, as in a random scenario.
func (t racingTarget) loseData(sc scenario.Scenario, lasts clock.Duration) *outcome.Outcome {
	const roundTrips = 16 // for the rest of the handler
	at := t.call.SentAt() + 2*roundTrips*target.Latency(&sc) + 1
	sc, ok := t.WithFaults(sc, scenario.Fault{Kind: fault.Crash, On: sc.Nodes[t.server].Name, At: at, For: lasts})
	if !ok || len(invariants.Assumptions(&sc)) > 0 {
		return nil
	}
	if r := t.lab.Try(sc); r != nil && r.Notes.Inputs != nil {
		return r
	}
	return nil
}
