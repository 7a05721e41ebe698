package coverage

import (
	"strings"
	"testing"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/scenario"
)

// A Skew makes drift a fault that ends. But a measurement also uses such a fault to let the drift begin at a grant.
func TestMarginNamesSkewOnlyIfItIsSet(t *testing.T) {
	m := &searchplan.Margin{In: scenario.Plain(2, 1)}
	m.In.Faults = []scenario.Fault{{Kind: fault.Rate, On: "c1", For: m.In.Until, Rate: (-clock.Percent).Rate()}}
	for _, hasSkew := range []bool{false, true} {
		if text := marginText(&searchplan.Plan{HasSkew: hasSkew}, m); strings.Contains(text, "Skew") != hasSkew {
			t.Errorf("Skew is set: %v; the margin is %s", hasSkew, text)
		}
	}
}
