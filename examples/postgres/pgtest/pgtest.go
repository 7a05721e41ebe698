// Package pgtest has what the tests of this module share.
package pgtest

import (
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"driftlock/sim/simpg"
)

// Need skips a test on a computer that cannot run PostgreSQL, unless DRIFTLOCK_REQUIRE names that.
func Need(t *testing.T) {
	t.Helper()
	if err := simpg.Available(); err != nil && !slices.Contains(strings.Split(os.Getenv("DRIFTLOCK_REQUIRE"), ","), "postgres") {
		t.Skip(err)
	}
}

// Fails is Prints for a test that must fail.
func Fails(t *testing.T, body func(), patterns ...string) {
	t.Helper()
	Prints(t, body, append(patterns, "--- FAIL")...)
}

// Prints runs the body of a test in a new process, and returns its output, which must match some patterns. Any white space
// is one space. A pattern that begins with ! must not match. With FAIL=1, it runs the body itself.
func Prints(t *testing.T, body func(), patterns ...string) string {
	t.Helper()
	if Need(t); IsChild() {
		body()
		return ""
	}
	out, _ := Child(t).CombinedOutput() // the patterns say whether it fails
	text := strings.Join(strings.Fields(string(out)), " ")
	for _, pattern := range patterns {
		if positive, negated := strings.CutPrefix(pattern, "!"); regexp.MustCompile(positive).MatchString(text) == negated {
			t.Errorf("want output that matches %q, got:\n%s", pattern, out)
		}
	}
	return text
}

// Child returns the command that runs a test again, as the child.
func Child(t *testing.T) *exec.Cmd {
	cmd := exec.Command(os.Args[0], "-test.v", "-test.run=^"+t.Name()+"$", "-rapid.seed=1", "-rapid.nofailfile")
	cmd.Env = append(os.Environ(), "FAIL=1")
	return cmd
}

// IsChild reports whether this is such a process.
func IsChild() bool { return os.Getenv("FAIL") != "" }
