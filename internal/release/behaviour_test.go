package release

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"driftlock/sim/scenario"
)

// keptTests is a package of tests that users of e6fc82c wrote.
const keptTests = "testdata/programs/e6fc82c/tests"

// An engine is a command that builds tests. Only "replay test" can run those with OnMachines in their name.
type engine struct {
	name, command string
	skip          string // a pattern for -test.skip
}

// eachEngine runs a subtest with the binary of keptTests, as "go test" and "replay test" build it.
func eachEngine(t *testing.T, test func(t *testing.T, e engine, binary string)) {
	for _, e := range []engine{{"go", "go", "OnMachines"}, {"replay", current.replay(t), "^$"}} {
		t.Run(e.name, func(t *testing.T) {
			binary := filepath.Join(scratch, e.name+".test")
			if _, err := os.Stat(binary); err != nil {
				succeed(t, keptTests, e.command, "test", "-vet=off", "-c", "-o", binary)
			}
			test(t, e, binary)
		})
	}
}

func long() bool { return os.Getenv("DRIFTLOCK_LONG") != "" }

func TestCorrectTestsPass(t *testing.T) {
	checks := "-rapid.checks=40"
	if long() {
		checks = "-rapid.checks=500"
	}
	eachEngine(t, func(t *testing.T, e engine, binary string) {
		out := succeed(t, keptTests, binary, "-test.v", "-test.run=^TestCorrect", "-test.skip="+e.skip,
			"-rapid.seed=1", "-rapid.nofailfile", checks)
		if !strings.Contains(out, "--- PASS: TestCorrectServices/bill ") {
			t.Errorf("the tests did not run:\n%s", out)
		}
	})
}

// TestSavedFailuresFail runs each buggy test with its saved scenario: as the first of a search, and by itself.
func TestSavedFailuresFail(t *testing.T) {
	eachEngine(t, func(t *testing.T, e engine, binary string) {
		for _, path := range glob(t, keptTests+"/testdata/driftlock/*.json") {
			sc, err := scenario.Load(path)
			check(t, err)
			if sc.ReplayTest != "" && e.name == "go" {
				continue
			}
			file := "testdata/driftlock/" + filepath.Base(path)
			failure, _, _ := strings.Cut(sc.About, " in this scenario") // such as "stale-write" or "c1 failed"
			for _, flag := range []string{"-rapid.checks=1", "-rapid.failfile=" + file} {
				got := run(t, keptTests, binary, "-test.run=^"+sc.Name+"$", "-rapid.nofailfile", flag)
				if want := failure + " in " + file; got.status == 0 || !strings.Contains(got.stdout, want) {
					t.Errorf("%s %s: want the failure %q, got %+v", sc.Name, flag, want, got)
				}
			}
		}
	})
}

// TestLibraryExamples runs the correct uses of other people's libraries that a release has, on today's simulator.
func TestLibraryExamples(t *testing.T) {
	if !long() {
		t.Skip("compiles large libraries: set DRIFTLOCK_LONG=1")
	}
	released := checkOut(t, "e6fc82c")
	today, err := filepath.Abs(string(current))
	check(t, err)
	for _, module := range []string{"examples/libraries", "examples/redislibs"} {
		dir := filepath.Join(string(released), module)
		succeed(t, dir, "go", "mod", "edit", "-replace=driftlock="+today)
		succeed(t, dir, current.replay(t), "test", "-mod=mod", "-vet=off", "-run=/^(correct|passes)$",
			"-skip=TestOtherProcessesRepeat", "./...")
	}
}
