package overlay

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// schedulerPackage has a test for each purpose of the edits, among them that runs repeat. Its tests import nothing from
// other modules, so they build in any module that requires Driftlock.
const schedulerPackage = "driftlock/sim/internal/usercode/scheduler"

// selfTest checks, from the module in dir, that machines work with the build's release. The go command caches a pass.
func (b *Build) selfTest(dir, release string) error {
	// A vendor folder has no tests, and GOFLAGS may select others.
	test := b.Command("test", "-json", "-short", "-vet=off", "-mod=readonly", "-run=.", "-skip=", "-timeout=2m", schedulerPackage)
	var stderr bytes.Buffer
	test.Dir, test.Stderr = dir, &stderr
	events, err := test.Output()
	result := readSelfTest(events)
	if err == nil && result.passed > 0 {
		return nil
	}
	return fmt.Errorf("the self-test of full simulation failed, so no test of yours was run. Update Driftlock, or choose "+
		"another Go.\n\n%s", strings.TrimSpace(result.report(release)+stderr.String()))
}

// A selfTest is what the tests of the scheduler printed.
type selfTest struct {
	passed int
	failed map[string]string // the output of each test that failed, crashed or hung
	other  string            // that of the compiler, and of the test binary outside any test
}

// readSelfTest reads the output of "go test -json".
func readSelfTest(events []byte) selfTest {
	result := selfTest{failed: map[string]string{}}
	for line := range bytes.Lines(events) {
		var event struct{ Action, Test, Output string }
		if json.Unmarshal(line, &event) != nil {
			event.Output = string(line)
		}
		test, _, isSubtest := strings.Cut(event.Test, "/")
		switch {
		case test == "":
			result.other += event.Output
		case event.Action == "pass" && !isSubtest:
			result.passed++
			delete(result.failed, test)
		case event.Action == "skip" && !isSubtest:
			delete(result.failed, test)
		case strings.HasPrefix(event.Output, "=== "): // says only that the test runs
		default:
			result.failed[test] += event.Output
		}
	}
	return result
}

// report names each test that failed, with what it checks and the beginning of its output.
func (s selfTest) report(release string) string {
	if len(s.failed) == 0 {
		return "The tests of " + schedulerPackage + " did not run:\n" + excerpt(s.other)
	}
	var text strings.Builder
	for _, test := range slices.Sorted(maps.Keys(s.failed)) {
		fmt.Fprintf(&text, "%s failed.\n", test)
		for _, p := range purposes(release) {
			if p.test == test {
				fmt.Fprintf(&text, "It checks this: %s\n", p.reason)
			}
		}
		text.WriteString(excerpt(s.failed[test]))
	}
	return text.String()
}

// excerpt indents the first lines of some output. A crash prints the stack of each goroutine.
func excerpt(output string) (text string) {
	const most = 12
	lines := slices.Collect(strings.Lines(output))
	for _, line := range lines[:min(len(lines), most)] {
		text += "\t" + strings.TrimSpace(line) + "\n"
	}
	if len(lines) > most {
		text += fmt.Sprintf("\t(%d more lines)\n", len(lines)-most)
	}
	return text
}
