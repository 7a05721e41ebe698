package realbugs

import (
	"os"
	"testing"

	"driftlock/sim/simtest"
)

// onRequest skips a test unless it is asked for, because most of them are meant to fail.
func onRequest(t *testing.T) {
	if os.Getenv("FAIL") == "" {
		t.Skip("most of these tests are meant to fail: set FAIL=1 to run them")
	}
	simtest.RequireMachines(t)
}
