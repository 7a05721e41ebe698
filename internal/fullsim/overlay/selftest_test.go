package overlay

import (
	"io"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"driftlock/internal/testkit"
	"driftlock/internal/textio/cmdline"
)

// untested makes the installed Go an untested one, which the user wants to try.
func untested(t *testing.T) {
	tested := versions
	versions = []string{"go1.0"}
	t.Cleanup(func() { versions = tested })
	t.Setenv(cmdline.UntestedVariable, "1")
}

func TestUntestedGoPassesItsSelfTest(t *testing.T) {
	testkit.Thorough(t)
	installed(t)
	untested(t)
	var progress strings.Builder
	_, err := Prepare("", &progress)
	must(t, err)
	if !strings.Contains(progress.String(), "The self-test passed") {
		t.Errorf("it says %q", &progress)
	}
}

// Outside any module, the tests of the scheduler are not found.
func TestUntestedGoIsRefusedWithoutItsSelfTest(t *testing.T) {
	testkit.Slow(t)
	installed(t)
	untested(t)
	_, err := Prepare(t.TempDir(), io.Discard)
	if err == nil || !strings.Contains(err.Error(), "the self-test of full simulation failed") {
		t.Errorf("got %v", err)
	}
}

// This Go takes all edits, but one has no effect.
func TestSelfTestNamesWhatIsBroken(t *testing.T) {
	testkit.Long(t)
	tools, version := installed(t)
	var tests []string // of each edit
	for _, p := range purposes(version) {
		tests = append(tests, slices.Repeat([]string{p.test}, len(p.edits))...)
	}
	files, err := generate(tools.GOROOT, version, func(n int) string {
		if tests[n] == "TestContextOrder" {
			return "false"
		}
		return "true"
	})
	must(t, err)
	build, err := tools.build(files)
	must(t, err)
	const want = "TestContextOrder failed.\nIt checks this: A context keeps its children"
	if err := build.selfTest("", version); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("want %q, got %v", want, err)
	}
}

func TestSelfTestReport(t *testing.T) {
	for name, c := range map[string]struct{ events, want string }{
		"a failure and a crash": {`{"Action":"run","Test":"TestPool"}
{"Action":"output","Test":"TestPool","Output":"--- PASS: TestPool\n"}
{"Action":"pass","Test":"TestPool"}
{"Action":"run","Test":"TestSignals"}
{"Action":"skip","Test":"TestSignals"}
{"Action":"output","Test":"TestDial","Output":"=== RUN   TestDial\n"}
{"Action":"output","Test":"TestDial/a","Output":"    a_test.go:1: wrong\n"}
{"Action":"pass","Test":"TestDial/b"}
{"Action":"fail","Test":"TestDial"}
{"Action":"run","Test":"TestOther"}
{"Action":"output","Test":"TestOther","Output":"fatal error: bad g\n"}
{"Action":"output","Output":"FAIL\n"}
`, `TestDial failed.
It checks this: A machine dials the simulated network.
	a_test.go:1: wrong
TestOther failed.
	fatal error: bad g
`},
		"the compiler": {`{"Action":"build-output","Output":"proc.go:1: undefined: bubble\n"}
no JSON
`, `The tests of driftlock/sim/internal/usercode/scheduler did not run:
	proc.go:1: undefined: bubble
	no JSON
`},
	} {
		if got := readSelfTest([]byte(c.events)).report("go1.99"); got != c.want {
			t.Errorf("%s: got\n%swant\n%s", name, got, c.want)
		}
	}
}

// The user's go.sum need not have any module that only tests import.
func TestSelfTestNeedsNoOtherModule(t *testing.T) {
	modules := succeed(t, exec.Command("go", "list", "-test", "-deps", "-f", "{{with .Module}}{{.Path}}{{end}}", schedulerPackage))
	if got := slices.Compact(strings.Fields(modules)); !slices.Equal(got, []string{"driftlock"}) {
		t.Errorf("the tests of the scheduler import from %q", got)
	}
}
