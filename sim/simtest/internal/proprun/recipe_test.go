package proprun

import (
	"bytes"
	"testing"

	"driftlock/internal/testkit"
	"driftlock/sim"
	"driftlock/sim/internal/generate/space"

	"pgregory.net/rapid"
)

// With unchanged choices, a recipe gives the scenario that rapid has drawn.
func TestRedrawingChangesNothing(t *testing.T) {
	testkit.Thorough(t)
	t.Parallel()
	for _, sp := range append(space.Spaces(), space.Space(sim.Service()), space.Space(sim.Service().With("partition"))) {
		t.Run(sp.Name(), func(t *testing.T) {
			var test Test
			rapid.Check(t, func(rt *rapid.T) {
				sc := test.DrawScenario(rt, sim.Space(sp).Without("fence"))
				o := test.generated.originOf(sc, edits{})
				if again := o.redrawn(o.recipe).AppendJSON(nil); !bytes.Equal(again, sc.AppendJSON(nil)) {
					rt.Fatalf("drawn again, it is\n%s", again)
				}
			})
		})
	}
}
