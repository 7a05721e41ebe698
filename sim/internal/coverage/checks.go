package coverage

import (
	"fmt"
	"maps"
	"slices"

	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/run/config"
	"driftlock/sim/internal/run/rules"
)

// This file counts the runs that get to each p.Assert, and notices the checks of p.Eventually that have given no result.

var checkAnalyzer = analyzer{
	observe:  func(e *Evidence, r run) { e.Assertions.addReturned(r) },
	add:      func(c *Coverage, r run) { countOnce(&c.HungChecks.Unjudged, r.Notes.Unjudged) },
	warnings: func(c *Coverage) Warnings { return c.HungChecks.checkWarnings() },
}

type returnedChecks struct {
	Checks map[string]bool `json:"checks,omitzero"` // whether each has ever returned

	Asserted map[string]int `json:"asserted,omitzero"` // by the name of a p.Assert: runs that have got to it
}

type hungChecks struct {
	Unjudged map[string]int `json:"unjudged,omitzero"` // by check: runs in which it has not returned
}

func (e *returnedChecks) addReturned(r run) {
	addTo(&e.Checks, &r.Notes.Checks)
	countOnce(&e.Asserted, r.Notes.Asserted)
}

// summary says how many runs have got to each p.Assert. It leaves out those that the test accepts: the failure of
// any other fails the test.
func (e *returnedChecks) summary(accepted []config.Accepted, runs int) (r prose.Remarks) {
	const shown = 12
	names := slices.Sorted(maps.Keys(e.Asserted))
	for _, known := range accepted {
		names = slices.DeleteFunc(names, func(name string) bool { return name == known.Name })
	}
	for _, name := range names[:min(len(names), shown)] {
		r = append(r, fmt.Sprintf("%q, checked in %d of %s", name, e.Asserted[name], counted(runs, "run")))
	}
	r.AddIf(len(names) > shown, "%s more", counted(len(names)-shown, "assertion"))
	return r
}

func checkNeverReturned(e *Evidence, _ Claim) *Inconclusive {
	check, found := firstFalse(e.Assertions.Checks)
	return because(found, fmt.Sprintf("the check %q never returned", check),
		"The run ends soon after p.Eventually calls it, so it may read Redis and the test's own state, but not wait. "+
			"Read tables with simpg.Query or simmysql.Query. Let simtest.Users send requests, and keep the results for the check.")
}

func (c *hungChecks) checkWarnings() (w Warnings) {
	for _, check := range slices.Sorted(maps.Keys(c.Unjudged)) {
		w.AddIf(true, rules.UnjudgedCheck, "The check %q gave no result in %d runs, because it had not returned when they ended.",
			check, c.Unjudged[check])
	}
	return w
}
