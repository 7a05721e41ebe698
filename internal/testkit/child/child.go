// Package child runs the body of a test in a new process, for tests of examples that must fail.
package child

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"driftlock/internal/testkit"
)

// Is reports whether this is such a process. With FAIL=1 any process is, so that you can see the report.
func Is() bool { return os.Getenv("FAIL") != "" }

// Command returns the command that runs a test again, as the child.
func Command(t *testing.T) *exec.Cmd {
	cmd := exec.Command(os.Args[0], "-test.v", "-test.run=^"+t.Name()+"$", "-rapid.seed=1", "-rapid.nofailfile")
	cmd.Env = append(os.Environ(), "FAIL=1", "DRIFTLOCK_V=1", testkit.ShrinkTime)
	return cmd
}

// Prints returns the output of the body, which must Match some patterns. In the child, Prints returns "".
func Prints(t *testing.T, body func(), patterns ...string) string {
	t.Helper()
	if Is() {
		body()
		return ""
	}
	out, _ := Command(t).CombinedOutput() // the patterns say whether it fails
	Match(t, string(out), patterns...)
	return string(out)
}

// Match fails the test unless an output matches each pattern. For them, any white space is one space. A pattern that begins
// with ! must not match.
func Match(t *testing.T, out string, patterns ...string) {
	t.Helper()
	text := squeeze(out)
	for _, pattern := range patterns {
		if positive, negated := strings.CutPrefix(pattern, "!"); regexp.MustCompile(positive).MatchString(text) == negated {
			t.Errorf("want output that matches %q, got:\n%s", pattern, out)
		}
	}
}

// Fails is Prints for a body that must fail.
func Fails(t *testing.T, body func(), patterns ...string) string {
	t.Helper()
	return Prints(t, body, append(patterns, "--- FAIL")...)
}

func squeeze(text string) string { return strings.Join(strings.Fields(text), " ") }
