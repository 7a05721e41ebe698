package coverage

import (
	"maps"
	"slices"
	"strings"

	"driftlock/sim/internal/run/rules"
)

// This file finds the actions of simtest.Repeat that have never done anything. Say the action "refund" calls
// simtest.SkipAction unless an order is paid, and no order ever is. The test would pass without one refund, so it gets a
// warning. So does an action that never runs, or that gets only errors in the runs without faults.

var actionAnalyzer = analyzer{
	add:      func(c *Coverage, r run) { c.Repeat.addActions(r) },
	warnings: func(c *Coverage) Warnings { return c.Repeat.actionWarnings() },
}

// actionUse is by the name of the action.
type actionUse struct {
	Actions          map[string]int             `json:"actions,omitzero"`         // how often it has run
	SkippedActions   map[string]int             `json:"skipped_actions,omitzero"` // how often it has said that it does not apply
	FaultFreeAnswers map[string]faultFreeAnswer `json:"calm_answers,omitzero"`
}

// A faultFreeAnswer says what an action has got in the runs without faults.
type faultFreeAnswer struct {
	HasWorked bool   `json:"worked,omitzero"` // it has got another answer than 5xx or 405, or the test allows those
	Error     string `json:"error,omitzero"`  // a request with such a status
}

func (c *actionUse) addActions(r run) {
	ran, skipped := r.Notes.Inputs.Actions()
	addTo(&c.Actions, &ran)
	addTo(&c.SkippedActions, &skipped)
	if r.History == nil || !r.IsFaultless() {
		return
	}
	for _, a := range r.Answers() {
		answer := faultFreeAnswer{HasWorked: a.IsGood}
		if q := a.Request; q != nil && (strings.HasPrefix(q.Reply, "5") || strings.HasPrefix(q.Reply, "405")) {
			address, _, _ := strings.Cut(q.Key, "/")
			answer = faultFreeAnswer{a.Result.IsDone || r.Config.MayFail("HTTP to "+address), q.Text + " → " + q.Reply}
		}
		addAt(&c.FaultFreeAnswers, a.Name, answer)
	}
}

func (c *actionUse) actionWarnings() (w Warnings) {
	for _, name := range slices.Sorted(maps.Keys(c.Actions)) {
		skipped := c.SkippedActions[name]
		w.AddIf(c.Actions[name]+skipped == 0, rules.NoEvidence, "The action %q never ran. Does the code get to simtest.Repeat only "+
			"in the recovery period?", name)
		w.addAbout(name, c.Actions[name] == 0 && skipped > 0, rules.IdleAction,
			"The action %q never applied: it has called simtest.SkipAction each of %d times.", name, skipped)
	}
	for _, action := range slices.Sorted(maps.Keys(c.FaultFreeAnswers)) {
		a := c.FaultFreeAnswers[action]
		w.addAbout(action, a.Error != "" && !a.HasWorked, rules.NeverWorks,
			"The action %q got only errors in the runs without faults, so the code behind it was not tested: %s.", action, a.Error)
	}
	return w
}
