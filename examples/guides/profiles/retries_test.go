// Package profiles is the first test of docs/testing.md.
package profiles

import (
	"os"
	"testing"
)

// To see the report: FAIL=1 go test -run 'TestWithRetries$' -rapid.seed=1 -rapid.nofailfile
func TestWithRetries(t *testing.T) {
	if os.Getenv("FAIL") == "" {
		t.Skip("it is meant to fail: set FAIL=1 to see the report")
	}
	defer func(before int) { maxRetries = before }(maxRetries)
	maxRetries = 3
	TestProfiles(t)
}
