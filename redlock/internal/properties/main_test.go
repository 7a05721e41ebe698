package properties

import (
	"testing"

	"driftlock/internal/overlay/hooks"
	"driftlock/internal/testkit"
)

func TestMain(m *testing.M) {
	if !hooks.Enabled() { // full simulation has no thorough form
		testkit.FewerCases(8)
	}
	m.Run()
}
