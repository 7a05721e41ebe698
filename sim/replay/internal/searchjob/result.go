package searchjob

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"driftlock/sim/internal/coverage"
	"driftlock/sim/scenario"
)

// A Result says what some seeds showed. Each seed counts in exactly one of the five outcomes.
type Result struct {
	Seeds    uint64 `json:"seeds"`
	Held     uint64 `json:"held"`
	Violated uint64 `json:"violated"`
	Excused  uint64 `json:"excused"`  // violated, but Plan.Bugs passes over it
	NoGrant  uint64 `json:"no_grant"` // no violation, and no lock either
	Skipped  uint64 `json:"skipped"`  // Plan.Set does not fit the scenario

	// CutShort is no further outcome. It counts the runs that ended before their first holder was done.
	CutShort uint64 `json:"cut_short,omitzero"`

	// Findings are sorted by kind, then by seed, and are the first Kept of each kind. So memory is
	// bounded, a common kind hides no rare one, and shards merge into exactly the whole.
	Findings []FailedSeed `json:"findings"`
}

// Kept is how many findings of each kind a result keeps.
const Kept = 500

// A FailedSeed is a seed with a violation. Invariant and Bug are its kind.
type FailedSeed struct {
	Seed      uint64             `json:"seed"`
	Invariant scenario.Invariant `json:"invariant"`
	Bug       bool               `json:"bug"` // the scenario is within the lock's fault model
	Text      string             `json:"text"`
	Scenario  scenario.Scenario  `json:"scenario"`
}

// byKind sorts bugs first.
func byKind(a, b FailedSeed) int {
	switch {
	case a.Bug == b.Bug:
		return cmp.Compare(a.Invariant, b.Invariant)
	case a.Bug:
		return -1
	}
	return 1
}

// Add adds the result of other seeds.
func (r *Result) Add(other *Result) {
	r.Seeds += other.Seeds
	r.Held += other.Held
	r.Violated += other.Violated
	r.Excused += other.Excused
	r.NoGrant += other.NoGrant
	r.Skipped += other.Skipped
	r.CutShort += other.CutShort
	for _, f := range other.Findings {
		r.keep(f)
	}
}

func (r *Result) keep(f FailedSeed) {
	first, _ := slices.BinarySearchFunc(r.Findings, f, byKind)
	at, _ := slices.BinarySearchFunc(r.Findings, f, func(a, b FailedSeed) int {
		return cmp.Or(byKind(a, b), cmp.Compare(a.Seed, b.Seed))
	})
	limit := first + Kept
	if at >= limit {
		return
	}
	r.Findings = slices.Insert(r.Findings, at, f)
	if limit < len(r.Findings) && byKind(r.Findings[limit], f) == 0 {
		r.Findings = slices.Delete(r.Findings, limit, limit+1)
	}
}

// Check implements job.Checker.
func (r *Result) Check() error {
	if outcomes := r.Held + r.Violated + r.Excused + r.NoGrant + r.Skipped; outcomes != r.Seeds {
		return fmt.Errorf("it has %d outcomes for %d seeds", outcomes, r.Seeds)
	}
	if uint64(len(r.Findings)) > r.Violated {
		return fmt.Errorf("it has %d findings for %d violations", len(r.Findings), r.Violated)
	}
	return nil
}

// Inconclusive returns an error if a whole search without a violation has not tested the lock. It asks the same table of
// reasons as a test does.
func (r *Result) Inconclusive() error {
	e := coverage.Evidence{Runs: int(r.Seeds - r.Skipped), Grants: int(r.Held + r.Excused), CutShort: int(r.CutShort)}
	e.Acquires.WantsLock = true // the clients follow the steps of their scenario
	if why := e.Inconclusive(coverage.CodeIsCorrect); why != nil {
		return fmt.Errorf("%s, so the search is inconclusive", why.What)
	}
	return nil
}

// String returns the counts as a sentence.
func (r *Result) String() string {
	parts := []string{fmt.Sprintf("%d held", r.Held)}
	add := func(n uint64, what string) {
		if n > 0 {
			parts = append(parts, fmt.Sprint(n, " ", what))
		}
	}
	add(r.Violated, "violated an invariant")
	add(r.Excused, "had violations that --bugs excused (outside the lock's fault model)")
	add(r.NoGrant, "granted no lock")
	add(r.Skipped, "did not run because --set does not fit them")
	if r.Violated+r.Excused == 0 {
		parts = append(parts, "none violated an invariant")
	}
	return fmt.Sprintf("Of %d seeds, %s.", r.Seeds, strings.Join(parts, ", "))
}
