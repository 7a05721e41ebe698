// Package child runs the body of a test in a new process, for tests of examples that must fail.
package child

import (
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"strings"
	"testing"
)

// Is reports whether this is such a process. With FAIL=1 any process is, so that you can see the report.
func Is() bool { return os.Getenv("FAIL") != "" }

// Command returns the command that runs a test again, as the child.
func Command(t *testing.T) *exec.Cmd {
	cmd := exec.Command(os.Args[0], "-test.v", "-test.run=^"+t.Name()+"$", "-rapid.seed=1", "-rapid.nofailfile", "-rapid.shrinktime=10m")
	cmd.Env = append(os.Environ(), "FAIL=1", "DRIFTLOCK_V=1")
	return cmd
}

// Prints returns the output of the body, which must match some patterns. Any white space is one space. A pattern that begins
// with ! must not match.
func Prints(t *testing.T, body func(), patterns ...string) string {
	t.Helper()
	if Is() {
		body()
		return ""
	}
	out, _ := Command(t).CombinedOutput() // the patterns say whether it fails
	text := squeeze(string(out))
	for _, pattern := range patterns {
		if positive, negated := strings.CutPrefix(pattern, "!"); regexp.MustCompile(positive).MatchString(text) == negated {
			t.Errorf("want output that matches %q, got:\n%s", pattern, out)
		}
	}
	return text
}

// Fails is Prints for a body that must fail.
func Fails(t *testing.T, body func(), patterns ...string) {
	t.Helper()
	Prints(t, body, append(patterns, "--- FAIL")...)
}

var (
	report  = regexp.MustCompile("(?s)\nWith: .*?\n```")
	version = regexp.MustCompile(`PostgreSQL \d+`)
)

// ReportIn returns a pattern for the first report after a heading in a page of the manual. Elsewhere than on the
// platform of the manual, goroutines run in another order, so any report will do.
func ReportIn(t *testing.T, page, heading string) string {
	t.Helper()
	text, err := os.ReadFile(page)
	_, section, _ := strings.Cut(string(text), "# "+heading+"\n")
	shown := strings.TrimSuffix(report.FindString(section), "```")
	if shown == "" {
		t.Fatalf("%s shows no report after the heading %q: %v", page, heading, err)
	}
	if runtime.GOARCH != "amd64" || !strings.HasPrefix(runtime.Version(), "go1.26") {
		return "With: "
	}
	return version.ReplaceAllLiteralString(regexp.QuoteMeta(squeeze(shown)), version.String())
}

func squeeze(text string) string { return strings.Join(strings.Fields(text), " ") }
