package coverage

import (
	"slices"

	"driftlock/internal/overlay/hooks"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/run/fullmode"
	"driftlock/sim/scenario"
)

// UnseenWallClocks says why code has not seen the wall clocks of its machines, and names the fix.
const UnseenWallClocks = "the code read no wall clock. Give it p.Clock() or p.WallClock(). " +
	"If it calls time.Now, add this to a test file: " + fullmode.Import

// seesWallClock reports whether the code of a run has had a clock with the offset and the steps of its machine.
func seesWallClock(o *outcome.Outcome) bool {
	livesOnWallClock := func(client scenario.Client) bool { return client.ProgramClock == scenario.Wall }
	return hooks.Enabled() || o.Notes.ReadsWall || slices.ContainsFunc(o.Scenario.Clients, livesOnWallClock)
}
