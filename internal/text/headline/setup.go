package headline

import (
	"slices"

	"driftlock/internal/run/event"
	"driftlock/sim/history"
	"driftlock/sim/scenario"
	"driftlock/sim/story"
	"driftlock/sim/verdict"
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
