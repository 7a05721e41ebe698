package aim

import (
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/search/peerlease"
	"driftlock/sim/scenario"
)

// This file plans the runs for peers that elect a leader among themselves. If c2 and c3 promise to back c1 for 4s, one job
// measures the margin of that lease, and another splits the peers so that c1 keeps only a minority.

// A peerPlanner plans those jobs.
type peerPlanner struct {
	scope     *scope
	agenda    *agenda
	runs      *runner
	baselines *baselines

	promised  map[string]bool // the name patterns of the leases whose margin follows from their promises
	hasSplits bool            // planSplits has planned them
}

// planPeerLeases plans one measurement for each lease in a fault-free run that voters grant with Process.Promises. Package
// peerlease makes the measurement. Brief leases are left to package margin.
func (pp *peerPlanner) planPeerLeases(run *outcome.Outcome) {
	for _, lease := range invariants.PromisedLeases(&run.Verdict) {
		name := target.NamePattern(lease.Key) // "shard-1" and "shard-2" need only one measurement
		if peerlease.IsBrief(run, lease) || pp.promised[name] {
			continue
		}
		pp.promised[name] = true

		// A measurement takes few runs, so it comes early even if the test doesn't require a margin.
		early := priority{tier: min(pp.scope.marginTier(), clockSteps)}
		entry := &searchplan.Entry{Subject: searchplan.Work, Name: lease.Key}
		pp.agenda.plan(entry, early, func() searchplan.Reason { return peerlease.Measure(pp.peerLeaseConfig(run), entry) })
	}
}

// planSplits plans the splits of the peers, once a fault-free run has shown that one of them leads.
func (pp *peerPlanner) planSplits(run *outcome.Outcome) {
	if pp.hasSplits || pp.scope.OnlyMargin || len(peerlease.Terms(run)) == 0 {
		return
	}
	pp.hasSplits = true
	entry := &searchplan.Entry{Subject: searchplan.Machine, Name: "the leader", Fault: searchplan.Split}
	pp.agenda.plan(entry, priority{tier: clockSteps}, func() searchplan.Reason {
		baseline := pp.runs.try(pp.peerLeaseConfig(run).Baseline(scenario.MaxMachines, 1), true)
		if baseline == nil {
			return searchplan.OutOfTime
		}
		why := searchplan.RuledOut
		if terms := peerlease.Terms(baseline); len(terms) > 0 {
			for _, split := range peerlease.Splits(pp.scope.Space, baseline, terms[0]) {
				if pp.runs.Status() != target.Searching {
					return searchplan.OutOfTime
				}
				why = pp.runs.once(split, true)
			}
		}
		return why
	})
}

// peerLeaseConfig lets a measurement make its runs through this search, with the inputs that led to the lease in a run.
func (pp *peerPlanner) peerLeaseConfig(run *outcome.Outcome) peerlease.Config {
	return peerlease.Config{
		Space: pp.scope.Space,
		Baseline: func(machines int64, seed uint64) scenario.Scenario {
			sc := pp.baselines.withoutLatency(pp.baselines.withWorstClocks(space.Clocks{}, machines))
			sc.Seed = seed
			sc.Inputs = run.Scenario.Inputs
			return sc
		},
		Run:            func(sc scenario.Scenario) *outcome.Outcome { return pp.runs.try(sc, true) },
		Stopped:        func() bool { return pp.runs.Status() != target.Searching },
		OnlyMargin:     pp.scope.OnlyMargin,
		FullSimulation: pp.scope.OnMachines,
	}
}
