package coverage

import (
	"maps"
	"slices"

	"driftlock/sim/internal/run/notes"
	"driftlock/sim/internal/run/rules"
)

// This file counts how much package sim/model has checked. A model that sees too few calls cannot fail.

var modelAnalyzer = analyzer{
	add:      func(c *Coverage, r run) { addTo(&c.Models.Model, &r.Notes.Model) },
	warnings: func(c *Coverage) Warnings { return c.Models.warnings() },
}

type modelUse struct {
	Model notes.ModelUses `json:"model,omitzero"`
}

// warnings fails no test for an action that is always Unknown, because a correct one may only queue its work.
func (c *modelUse) warnings() (w Warnings) {
	sum := c.Model.Sum()
	w.AddIf(sum.Calls > 0 && sum.Judged == 0, rules.UnjudgedModel,
		"No read was compared with the model, so it could not fail. Call Saw with a call that has returned model.Done.")
	w.AddIf(sum.Judged > 0 && sum.Writes > 0 && sum.Seen == 0, rules.UnseenWrites,
		"None of %d reads has seen a value that the test had written, so the model has checked only the initial values. "+
			"Do writes and reads of stored data succeed? Do they use the same few IDs, generated with simtest.Input?", sum.Judged)
	w.AddIf(sum.StaleFor > 0 && sum.Seen > 0 && sum.Expired == 0, rules.UnjudgedModel,
		"No read came more than StaleFor(%v) after a write, so a value that stays stale for ever would pass. "+
			"Read in an action of simtest.Repeat, and give the space a longer Length or none.", sum.StaleFor)
	for _, action := range slices.Sorted(maps.Keys(c.Model)) {
		use := c.Model[action]
		w.addAbout(action, action != "" && use.Calls > 0 && use.Unknown == use.Calls, rules.UnknownOutcome,
			"All %d calls of the action %q were model.Unknown, so the model can't check them. Return model.Done for a success.",
			use.Calls, action)
	}
	return w
}
