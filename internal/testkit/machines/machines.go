// Package machines is the gate of tests that need simulated machines. The scripts in .ci run each package whose tests
// import it under "replay test" too.
package machines

import (
	"testing"

	"driftlock/internal/runtimehook"
	"driftlock/internal/testkit"
)

// Need skips a test unless it runs under "replay test".
func Need(t testing.TB) {
	t.Helper()
	if !runtimehook.Enabled() {
		testkit.Skip(t, "tests that need machines: use go run ./cmd/replay test")
	}
}

// Exclude skips a test under "replay test", because it is about what plain "go test" does.
func Exclude(t testing.TB) {
	t.Helper()
	if runtimehook.Enabled() {
		t.Skip(`it is about "go test"`)
	}
}

// Thorough is testkit.Thorough for a test that .ci/run is to run on machines too. There it never skips.
func Thorough(t testing.TB) {
	t.Helper()
	if !runtimehook.Enabled() {
		testkit.Thorough(t)
	}
}
