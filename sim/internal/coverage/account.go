package coverage

import (
	"maps"
	"slices"

	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/run/rules"
)

// An Account has what a judge notes beside the outcomes that it returns. A search passes only if each failed run in it has been
// accepted or excused, so a failure that gets lost on its way to a report still fails the test.
type Account struct {
	FailedRuns FailedRuns `json:"failed_runs,omitzero"`
	Seen       Warnings   `json:"warnings,omitzero"` // without duplicates: add to it with Warn
}

// Join adds another account.
func (a *Account) Join(other *Account) {
	addTo(&a.FailedRuns, &other.FailedRuns)
	a.Warn(other.Seen...)
}

// Warn adds warnings that do not follow from the counts, unless their text is "". The account keeps one of each name and
// subject, but one for each stale file, each line that is slow and each late assertion.
func (a *Account) Warn(warnings ...Warning) {
	for _, w := range warnings {
		isByText := w.Name == rules.StaleFile || w.Name == rules.RecoversSlowly || w.Name == rules.LateAssertion
		i := slices.IndexFunc(a.Seen, func(other Warning) bool {
			return other.Name == w.Name && other.About == w.About && (!isByText || other.Text == w.Text)
		})
		switch {
		case w.Text == "":
		case i < 0:
			a.Seen = append(a.Seen, w)
		case a.Seen[i].ByChance && !w.ByChance:
			a.Seen[i] = w
		}
	}
}

// FailedRuns counts the failed runs of a search by what became of them. The experiments that shrink or explain a failure
// are left out.
type FailedRuns struct {
	All      int            `json:"all,omitzero"`
	Reported int            `json:"reported,omitzero"`
	Accepted int            `json:"accepted,omitzero"`
	Excused  map[string]int `json:"excused,omitzero"` // by the name of a rules.Excuse
}

// Unexcused returns how many runs have failed and are neither accepted nor excused.
func (f *FailedRuns) Unexcused() int {
	n := f.All - f.Accepted
	for _, excused := range f.Excused {
		n -= excused
	}
	return n
}

// Excuse counts failed runs that a rule excuses.
func (f *FailedRuns) Excuse(runs int, by rules.Excuse) {
	if runs > 0 {
		addAt(&f.Excused, rules.Excuses[by].Name, runs)
	}
}

// summary counts the failed runs that each rule has excused. The negative control has a row of its own.
func (f *FailedRuns) summary() (r prose.Remarks) {
	for _, rule := range slices.Sorted(maps.Keys(f.Excused)) {
		isControl := rule == rules.Excuses[rules.InControl].Name
		r.AddIf(!isControl, "failed runs by the rule %s: %d (the code is not to blame)", rule, f.Excused[rule])
	}
	return r
}
