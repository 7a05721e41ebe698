package libraries

import (
	"os"
	"testing"

	"driftlock/sim/simpg"
	_ "driftlock/sim/simtest/full"
)

// meantToFail skips a test that shows a bug, unless FAIL=1 is set.
func meantToFail(t *testing.T) {
	t.Helper()
	if os.Getenv("FAIL") == "" {
		t.Skip("it is meant to fail: set FAIL=1 to see the report")
	}
}

func needPostgres(t *testing.T) {
	t.Helper()
	if err := simpg.Available(); err != nil {
		t.Skip(err)
	}
}
