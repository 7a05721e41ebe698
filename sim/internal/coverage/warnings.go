package coverage

import (
	"fmt"
	"slices"
	"strings"

	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/run/rules"
)

// This file gathers the warnings of all analyzers. Package rules has their names.

// A Warning says why a pass shows less than it seems to.
type Warning struct {
	Name rules.Warning `json:"name"`
	Text string        `json:"text"`

	// ByChance is true if it rests on something that was not seen, and that a correct test may show in a longer search.
	ByChance bool `json:"by_chance,omitzero"`

	// About is the action or the marked work, if the warning is about one.
	About string `json:"about,omitzero"`

	// Unless is the Name of a SavedCheck. The warning is dropped if some run gets there.
	Unless string `json:"unless,omitzero"`
}

// Fails reports whether the warning fails a test that has not allowed it.
func (w Warning) Fails() bool { return slices.Contains(rules.Failing, w.Name) && !w.ByChance }

// Allowance returns the argument of simtest.AllowWarnings that allows just this warning.
func (w Warning) Allowance() string { return w.Name.For(w.About) }

// Warnings is the list of one search's warnings.
type Warnings []Warning

// String returns a paragraph for each warning.
func (list Warnings) String() string {
	var b strings.Builder
	for _, w := range list {
		label := "Note:"
		if w.Fails() {
			label = "Warning:"
		}
		prose.Remarks{fmt.Sprintf("%s [%s]", w.Text, w.Allowance())}.Write(&b, label)
	}
	return strings.TrimSuffix(b.String(), "\n")
}

// AddIf adds a warning if it applies.
func (list *Warnings) AddIf(applies bool, name rules.Warning, format string, args ...any) {
	list.addAbout("", applies, name, format, args...)
}

// addAbout is AddIf for a warning about an action or about marked work.
func (list *Warnings) addAbout(subject string, applies bool, name rules.Warning, format string, args ...any) {
	if applies {
		*list = append(*list, Warning{Name: name, Text: fmt.Sprintf(format, args...), About: subject})
	}
}

// Warnings returns the warnings that the test has not allowed, in the order of the table.
func (c *Coverage) Warnings() Warnings { return slices.DeleteFunc(c.allWarnings(), c.allows) }

// warningsNamed returns the warnings with some names, whether or not the test allows them.
func (c *Coverage) warningsNamed(names ...rules.Warning) Warnings {
	return slices.DeleteFunc(c.allWarnings(), func(w Warning) bool { return !slices.Contains(names, w.Name) })
}

// mayLackFaults has the warnings that correct code gets if the faults do not reach it, or are too short for it.
var mayLackFaults = []rules.Warning{rules.NoEvidence, rules.NoMargin, rules.NoControl, rules.NothingChecked}

// mayLackCases has the warnings that correct code gets if a few cases happen not to reach some part of it.
var mayLackCases = []rules.Warning{rules.NoEvidence, rules.NothingChecked, rules.IdleAction, rules.UnjudgedModel, rules.UnseenWrites}

// Untried says how to make the runs longer, if that may remove a warning. Otherwise it returns "".
func (c *Coverage) Untried() string {
	var b strings.Builder
	if slices.ContainsFunc(c.Warnings(), func(w Warning) bool { return slices.Contains(mayLackFaults, w.Name) }) {
		newTimeScale(c).advice().Write(&b, "Not tried:")
	}
	return b.String()
}

func (c *Coverage) allWarnings() Warnings {
	all := slices.Clone(c.Seen)
	for _, a := range analyzers {
		if a.warnings != nil {
			all = append(all, a.warnings(c)...)
		}
	}
	all = slices.DeleteFunc(all, c.isRefuted)
	all = slices.DeleteFunc(all, func(w Warning) bool { return w.Name.Row() < 0 }) // of a stored record
	for i, w := range all {
		all[i].ByChance = w.ByChance || c.HasFewCases && slices.Contains(mayLackCases, w.Name)
		if slices.Contains(mayLackFaults, w.Name) {
			all[i].Text = c.ifMute() + w.Text
		}
	}
	slices.SortStableFunc(all, func(a, b Warning) int { return a.Name.Row() - b.Name.Row() })
	return all
}
