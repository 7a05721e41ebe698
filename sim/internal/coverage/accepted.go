package coverage

import (
	"strconv"
	"strings"

	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/run/config"
	"driftlock/sim/internal/run/rules"
)

// This file counts the failures that the test passes to simtest.Accept.

var acceptAnalyzer = analyzer{
	add:      func(c *Coverage, r run) { countOnce(&c.KnownFailures.Accepted, r.Accepted) },
	warnings: func(c *Coverage) Warnings { return c.KnownFailures.warnings(c.Known, c.Runs, c.Aimed) },
}

type acceptedRuns struct {
	Accepted map[int]int `json:"accepted,omitzero"` // runs with each known failure
}

func (c *acceptedRuns) warnings(all []config.Accepted, randomRuns, aimedRuns int) (w Warnings) {
	for n, known := range all {
		w.AddIf(c.Accepted[n] == 0, rules.NeverAccepted,
			"The failure of %s did not occur. If it is fixed, remove the option.", describe(known))
		w.AddIf(randomRuns >= EnoughRuns && c.Accepted[n] >= randomRuns+aimedRuns, rules.AlwaysAccepted,
			"The failure of %s occurred in every run, so it may hide all others.", describe(known))
	}
	return w
}

// summary says how often each known failure has occurred.
func (c *acceptedRuns) summary(all []config.Accepted) (r prose.Remarks) {
	for n, known := range all {
		r.AddIf(c.Accepted[n] > 0, "%s occurred in %d runs", describe(known), c.Accepted[n])
	}
	return r
}

// describe returns a known failure as the test has written it.
func describe(known config.Accepted) string {
	words := []string{strconv.Quote(known.Name)}
	for _, part := range known.Cause {
		words = append(words, strconv.Quote(part))
	}
	return "Accept(" + strings.Join(words, ", ") + ")"
}
