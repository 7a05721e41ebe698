package repotest

import (
	"regexp"
	"strings"
	"testing"
)

var (
	failedTest    = regexp.MustCompile(`(?m)^--- FAIL: \S+`)
	propertyPanic = regexp.MustCompile(`\[rapid\] panic after .*`)
	crashLine     = regexp.MustCompile(`(?m)^(panic|fatal error): .*`)
)

// failureIn returns the line of an output of "go test" that shows a failure, or "". If no check of a test has failed, but
// the process has crashed or timed out, it also returns the mark that an entry needs for that to count.
func failureIn(out string) (line string, needs mark) {
	failed, crash := failedTest.FindAllString(out, -1), crashLine.FindString(out)
	if len(failed) > 0 && strings.Contains(out, "[recovered") && crash != "" {
		failed = failed[:len(failed)-1] // the test that has panicked
	}
	inProperties := propertyPanic.FindAllString(out, -1) // rapid recovers, and fails the test
	switch {
	case len(inProperties) > 0 && len(inProperties) >= len(failed):
		return inProperties[0], crashes
	case len(failed) > 0:
		return failed[0], ""
	case strings.HasPrefix(crash, "panic: test timed out"):
		return crash, hangs
	case crash != "":
		return crash, crashes
	}
	return "", ""
}

func TestCrashIsNoFailedCheck(t *testing.T) {
	const panics = "--- FAIL: TestB (0.00s)\npanic: oops [recovered, repanicked]\n"
	const inProperty = "[rapid] panic after 3 tests: oops"
	for _, c := range []struct {
		out, line string
		needs     mark
	}{
		{"ok  \tp\t0.1s\n", "", ""},
		{"--- FAIL: TestA (0.00s)\n    a_test.go:1: got\n        panic: oops [recovered]\n", "--- FAIL: TestA", ""},
		{"--- FAIL: TestA (0.00s)\n" + panics, "--- FAIL: TestA", ""},
		{panics, "panic: oops [recovered, repanicked]", crashes},
		{"--- FAIL: TestA (0.00s)\n    a_test.go:1: " + inProperty, inProperty, crashes},
		{"fatal error: stack overflow\n", "fatal error: stack overflow", crashes},
		{"panic: test timed out after 2m0s\n", "panic: test timed out after 2m0s", hangs},
	} {
		if line, needs := failureIn(c.out); line != c.line || needs != c.needs {
			t.Errorf("got %q and the mark %q for\n%s", line, needs, c.out)
		}
	}
}
