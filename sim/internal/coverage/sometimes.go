package coverage

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/run/rules"
)

// This file counts what must happen in some run. Any shard may be the only one to see that, so only Err judges it.

var sometimesAnalyzer = analyzer{add: func(c *Coverage, r run) { c.Sometimes.addReached(r) }}

type reachedNames struct {
	Reached    map[string]int `json:"reached,omitzero"`    // by each name of simtest.Sometimes: runs in which it has happened
	Undeclared string         `json:"undeclared,omitzero"` // a name that only p.Reached has
}

// addReached counts a run. A name that has not happened gets the count 0, so that the record of a shard has it too.
func (c *reachedNames) addReached(r run) {
	declared, reached := r.Config.Sometimes, r.Notes.Reached
	for _, what := range slices.Compact(slices.Sorted(slices.Values(declared))) {
		addAt(&c.Reached, what, oneIf(reached[what] > 0))
	}
	for what := range reached {
		if !slices.Contains(declared, what) {
			c.Undeclared = max(c.Undeclared, what)
		}
	}
}

// HasUnreached reports whether no run has got to one of the names of simtest.Sometimes.
func (c *reachedNames) HasUnreached() bool {
	return slices.Contains(slices.Collect(maps.Values(c.Reached)), 0)
}

// unreachedError names all that has happened in no run.
func (c *Coverage) unreachedError(source string) error {
	var never []string
	for _, what := range slices.Sorted(maps.Keys(c.Sometimes.Reached)) {
		if c.Sometimes.Reached[what] == 0 {
			never = append(never, strconv.Quote(what))
		}
	}
	if len(never) == 0 {
		return nil
	}
	lines := prose.Remarks{fmt.Sprintf("%s must happen in some run (simtest.Sometimes), but neither p.Reached nor p.Assert "+
		"was called with that in %d runs (%s).", strings.Join(never, " and "), c.Runs+c.Aimed, source)}
	if c.IsInSuite {
		lines[0] = fmt.Sprintf("the test is inconclusive, because this has happened in none of %d runs (%s): %s.",
			c.Runs+c.Aimed, source, strings.Join(never, " and "))
	}
	var hint prose.Remarks
	hint.AddIf(!c.IsInSuite, "If it is rare, ask for more scenarios with -rapid.checks.")
	hint.AddIf(c.Aimed > 0, "To see what the code does without faults, add -v -driftlock.calm.") // Run lacks that flag
	lines.AddIf(c.Sometimes.Undeclared != "" && c.Assertions.Asserted[c.Sometimes.Undeclared] == 0,
		"Nothing requires p.Reached(%q): pass that name to the option simtest.Sometimes.", c.Sometimes.Undeclared)
	for _, w := range c.warningsNamed(rules.RefusedRequests, rules.FailingCommand) {
		lines = append(lines, w.Text)
	}
	return errors.New(strings.Join(slices.Concat(lines, hint), "\n"))
}

func (c *reachedNames) summary(runs int) (r prose.Remarks) {
	for _, what := range slices.Sorted(maps.Keys(c.Reached)) {
		r.AddIf(true, "%q in %d of %d runs", what, c.Reached[what], runs)
	}
	return r
}
