package headline

import (
	"slices"

	"driftlock/sim/internal/run/event"
	"driftlock/sim/internal/run/history"
	"driftlock/sim/internal/text/story"
	"driftlock/sim/internal/verdict"
	"driftlock/sim/scenario"
)

// Setup is story.Setup for the participants sc of a run. It also knows the servers on which the code has called a fake.
func Setup(h *history.History, sc scenario.Scenario, v verdict.Verdict) string {
	roles := event.RolesOf(h)
	if len(roles.Fakes) == 0 {
		return story.Setup(sc, v)
	}
	sc.Nodes = slices.DeleteFunc(slices.Clone(sc.Nodes), func(n scenario.Node) bool { return !roles.IsRedis(n.Name) })
	return story.Setup(sc, v) + "; " + roles.FakesText()
}
