// Package expect is for tests that must fail.
package expect

import (
	"os"
	"os/exec"
	"regexp"
	"testing"
)

// Failure runs the body of a test in a new process, and wants it to fail with a report that matches a pattern. To see
// the report, run the test with FAIL=1.
func Failure(t *testing.T, pattern string, body func()) {
	t.Helper()
	if os.Getenv("FAIL") != "" {
		body()
		return
	}
	cmd := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$", "-rapid.seed=1", "-rapid.nofailfile")
	cmd.Env = append(os.Environ(), "FAIL=1")
	if report, err := cmd.CombinedOutput(); err == nil || !regexp.MustCompile(pattern).Match(report) {
		t.Errorf("want a failure that matches %q, got:\n%s", pattern, report)
	}
}
