package coverage

import (
	"cmp"
	"maps"
	"slices"

	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/outcome"
)

// Evidence is what decides whether runs have shown anything. It has only sums, sets and extremes, so it can be merged
// in any order. The record of a sweep's shard lacks what is Observed, because the command line has no workload.
type Evidence struct {
	Runs   int `json:"runs"`
	Grants int `json:"grants"` // leases

	// Only a sweep counts these.
	Near  int `json:"near_deadline"` // leases that were in use close to their deadline
	Timed int `json:"timed"`         // grants with a known TTL and deadline

	CutShort int `json:"cut_short,omitzero"` // runs that ended before their first holder was done

	Observed `json:"-"`
}

// Evidence returns the evidence of one run.
func (t Test) Evidence(o *outcome.Outcome) Evidence {
	e := LockEvidence(o.History, &o.Verdict, o.RunsSteps)
	if t.IsFixed { // its author has chosen the length of the run, and what goes wrong in it
		e.CutShort = 0
		e.Acquires.IsRightlyRefused = e.Grants == 0 && invariants.RightRefusal(o.History) != ""
	}
	e.observe(run{Test: t, Outcome: o})
	return e
}

func (e *Evidence) observe(r run) {
	for _, a := range analyzers {
		if a.observe != nil {
			a.observe(e, r)
		}
	}
}

// Merge adds the evidence of other runs.
func (e *Evidence) Merge(other *Evidence) {
	addTo(e, other)
	e.Reach.FaultFreeExit = cmp.Or(e.Reach.FaultFreeExit, other.Reach.FaultFreeExit)
	e.Locks.trimCandidates()
}

// firstFalse returns the first name in a set of which no run has said so.
func firstFalse(set map[string]bool) (name string, found bool) {
	for _, name := range slices.Sorted(maps.Keys(set)) {
		if !set[name] {
			return name, true
		}
	}
	return "", false
}

func oneIf(b bool) int {
	if b {
		return 1
	}
	return 0
}
