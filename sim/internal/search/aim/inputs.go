package aim

import (
	"cmp"
	"slices"

	"driftlock/clock"
	shards "driftlock/internal/job"
	"driftlock/sim/internal/base/prng"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/scenario"
)

// This file explores the inputs of code that draws random values. The first runs show only the branches that their seed
// takes: if one order in twenty is a refund, they likely have none, and no fault is aimed at the refund's calls. So the
// explorer makes up to a hundred more runs without faults, with other seeds, and shows each to the planners of faults. If a
// search is split among processes (shards), each explores its own seeds.

const (
	// exploredRuns is how many such runs all shards make together. They take a branch of one in twenty almost surely.
	exploredRuns = 100

	// shortExploredRuns replaces exploredRuns in a short search of code with actions (sequences of simtest.Repeat).
	shortExploredRuns = 30

	// LongOneIn is in how many runs one has long sequences of actions. They cost several times as much.
	LongOneIn = 8

	// fruitlessRuns in a row without a new call end the exploration, if the code draws only tokens, such as request IDs.
	fruitlessRuns = 10
)

// An explorer makes those runs.
type explorer struct {
	scope     *scope     // the settings of the search
	draws     *drawIndex // says what the code draws
	agenda    *agenda    // the queue of the search's jobs. It also counts the explored runs
	baselines *baselines // makes scenarios without faults
	runs      *runner    // runs them

	// These plan further jobs for what a run brings to light.
	scales    *scalePlanner    // keeps a "time scale" for each TTL of the code: the calls that are known, and a cap on their faults
	calls     *callPlanner     // plans the faults at new calls
	callSites *callSitePlanner // plans preemptions at new places in the code
	races     *racePlanner     // plans races among actions
}

// planExploration queues the exploration as one job, unless the code draws nothing that could matter. The job's tier is its
// place in the queue. It comes last, unless other inputs are likely to decide the test.
func (ex *explorer) planExploration() {
	drawn, p := ex.draws, priority{tier: exploration}
	mayBranch := drawn.hasChoices // it draws from generators, or small random numbers
	switch {
	case !mayBranch && (!drawn.hasTokens || ex.scope.OnlyMargin):
		return
	case mayBranch && ex.scope.Options.MinMargin != nil: // each lease needs a margin, even one that no run has shown yet
		p.tier = requiredMargins
	case drawn.hasActions && ex.scope.IsShort: // a short search has no time for the later tiers
		p.tier = firstRaces
	case drawn.hasInputs: // the test has declared generators
		p.tier = callsAfterFaults
	}
	e := &searchplan.Entry{Subject: searchplan.Call, Name: "the calls of other inputs", Fault: searchplan.OtherInputs}
	ex.agenda.plan(e, p, ex.explore)
}

// explore is that job. It tries one seed after another.
func (ex *explorer) explore() searchplan.Reason {
	drawn, shard := ex.draws, cmp.Or(ex.scope.Shard, shards.Whole)
	drawn.isExploring = true
	defer func() { drawn.isExploring = false }()
	fruitless, runs := 0, int(shard.Share(exploredRuns))
	if drawn.hasActions && ex.scope.IsShort && ex.scope.Options.MinMargin == nil {
		runs = int(shard.Share(shortExploredRuns))
	}
	for n := uint64(0); ex.agenda.Explored < runs && (drawn.hasChoices || fruitless < fruitlessRuns); n++ {
		if ex.runs.Status() != target.Searching {
			return searchplan.OutOfTime
		}
		fruitless++
		seed := prng.Key(ex.scope.InputSeed, prng.Choice, shard.Offset(n), 0, 0) >> 32 // a hash, cut to 32 bits
		// Long runs come last, so that a call which a short run also makes gets its faults in that cheaper run.
		isLong := drawn.hasActions && ex.agenda.Explored >= runs-runs/LongOneIn
		if hasNewCalls := ex.exploreSeed(seed, isLong); hasNewCalls {
			fruitless = 0
		}
	}
	if !ex.scope.OnlyMargin { // a search that only measures margins aims no faults
		ex.scales.planRivalries() // a fault at a lock shows nothing unless a rival draws the same input
		ex.races.planRaces()
	}
	return searchplan.OK
}

// exploreSeed makes the fault-free run of a seed, plans faults at what is new, and reports whether it has new calls.
func (ex *explorer) exploreSeed(seed uint64, isLong bool) (hasNewCalls bool) {
	run := func(nthTTL int) *outcome.Outcome {
		ex.agenda.Explored++
		return ex.scales.learnFrom(ex.runs.Survey(func() scenario.Scenario {
			sc := ex.baselines.togetherWith(space.Clocks{}, nthTTL) // all clients start at once
			sc.Seed = seed
			if isLong {
				sc.Inputs.Steps = ex.scope.MeanActions
			}
			return sc
		}))
	}
	r := run(0)
	if r == nil || ex.scope.OnlyMargin { // nil: the run has failed
		return false
	}
	ex.callSites.planNewCallSites(r)
	scale := ex.scales.exploredScale(r)
	known := len(scale.calls.first)
	ex.calls.planCalls(r, scale, callsTogether, 0)
	ex.races.seeRaces(r)
	if len(scale.calls.first) == known {
		return false
	}
	if ex.scope.OnMachines && ex.scope.settings.IsService { // in full simulation, a service also gets a run with ticking clocks
		ex.callSites.planTicks(r.Scenario)
	}

	// The lengths of faults fit one TTL, so repeat the run for each other TTL that it has used.
	used := slices.Clone(r.Verdict.TTLs)
	for nth, ttl := range ex.runs.TTLs() {
		isOther := slices.Contains(used, ttl) && !isSimilar(clock.Duration(ttl), scale.ttl) && !ex.scope.settings.HasTTL
		if !isOther || ex.runs.Status() != target.Searching || ex.agenda.Explored >= exploredRuns {
			continue
		}
		if r := run(nth); r != nil {
			ex.calls.planCalls(r, ex.scales.exploredScale(r), callsTogether, 0)
		}
	}
	return true
}
