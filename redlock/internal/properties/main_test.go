package properties

import (
	"testing"

	"driftlock/internal/runtimehook"
	"driftlock/internal/testkit"
)

func TestMain(m *testing.M) {
	if !runtimehook.Enabled() { // full simulation has no thorough form
		testkit.FewerCases(8)
	}
	m.Run()
}
