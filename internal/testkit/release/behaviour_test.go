package release

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"driftlock/sim/scenario"
)

// A suite is a package of tests that users of a release wrote, as "go test" or "replay test" has built it.
type suite struct {
	release     string
	dir, binary string
	onMachines  bool // only then can it run the tests with OnMachines in their name
}

// build writes the suite's binary. Without DWARF it shares its compiled packages with each other "replay test".
func (s suite) build(t *testing.T, flags ...string) {
	t.Helper()
	args := append([]string{"test", "-vet=off", "-ldflags=-w", "-c", "-o", s.binary}, flags...)
	if s.onMachines {
		succeed(t, s.dir, current.replay(t), append(args, "-gcflags=all=-dwarf=false")...)
	} else {
		succeed(t, s.dir, "go", args...)
	}
}

// eachSuite runs a subtest with each build of each package in testdata/programs/COMMIT/tests.
func eachSuite(t *testing.T, test func(t *testing.T, s suite)) { eachSuiteWith(t, ".", test) }

// eachSuiteWith is eachSuite for the packages that have some file.
func eachSuiteWith(t *testing.T, file string, test func(t *testing.T, s suite)) {
	for _, dir := range glob(t, "testdata/programs/*/tests") {
		if _, err := os.Stat(filepath.Join(dir, file)); err != nil {
			continue
		}
		for _, builder := range []string{"go", "replay"} {
			release := filepath.Base(filepath.Dir(dir))
			name := release + "-" + builder
			t.Run(name, func(t *testing.T) {
				s := suite{release, dir, filepath.Join(scratch, name+".test"), builder != "go"}
				if _, err := os.Stat(s.binary); err != nil {
					s.build(t)
				}
				test(t, s)
			})
		}
	}
}

func long() bool { return os.Getenv("DRIFTLOCK_LONG") != "" }

// needRecent skips a slow test of a release before the last two, unless the run is long. So the time of a usual run does not grow
// with each release.
func needRecent(t *testing.T, release string) {
	t.Helper()
	if !long() && !slices.Contains(releases[len(releases)-2:], release) {
		t.Skip("it is slow, and of an older release: set DRIFTLOCK_LONG=1")
	}
}

func TestCorrectTestsPass(t *testing.T) {
	checks := "-rapid.checks=40"
	if long() {
		checks = "-rapid.checks=500"
	}
	eachSuite(t, func(t *testing.T, s suite) {
		needRecent(t, s.release)
		args := []string{"-test.v", "-test.run=^TestCorrect", "-rapid.seed=1", "-rapid.nofailfile", checks}
		if !s.onMachines {
			args = append(args, "-test.skip=OnMachines")
		}
		if out := succeed(t, s.dir, s.binary, args...); !strings.Contains(out, "--- PASS: TestCorrect") {
			t.Errorf("the tests did not run:\n%s", out)
		}
	})
}

func TestStrictTestsKeepTheirVerdicts(t *testing.T) { checkGate(t, "1", "strict_test.go") }

func TestFullGateKeepsItsVerdicts(t *testing.T) { checkGate(t, "all", "full_gate_test.go") }

// checkGate runs the suites that have a file, with a setting of DRIFTLOCK_STRICT. That gate must let each TestStrict
// pass, whatever later releases warn of, and must still stop each TestGated.
func checkGate(t *testing.T, setting, file string) {
	t.Setenv("DRIFTLOCK_STRICT", setting)
	eachSuiteWith(t, file, func(t *testing.T, s suite) {
		for _, name := range strings.Fields(succeed(t, s.dir, s.binary, "-test.list=^Test(Strict|Gated)")) {
			needsMachines := strings.Contains(name, "OnMachines")
			if needsMachines != s.onMachines && (needsMachines || !long()) {
				continue
			}
			got := run(t, s.dir, s.binary, "-test.run=^"+name+"$", "-rapid.seed=1", "-rapid.nofailfile", "-rapid.checks=40")
			namesGate := strings.Contains(got.stdout, "a warning fails the test") || strings.Contains(got.stdout, "DRIFTLOCK_STRICT")
			isGated := got.status != 0 && namesGate
			if wantsGate := strings.HasPrefix(name, "TestGated"); wantsGate != isGated || !wantsGate && got.status != 0 {
				t.Errorf("%s: exit status %d\n%s%s", name, got.status, got.stdout, got.stderr)
			}
		}
	})
}

func TestSavedFailuresFail(t *testing.T) {
	eachSuite(t, func(t *testing.T, s suite) {
		saved := s.dir + "/testdata/driftlock/"
		ofTests, _ := filepath.Glob(saved + "*.json")
		ofSubtests, _ := filepath.Glob(saved + "*/*.json")
		paths := append(ofTests, ofSubtests...)
		if len(paths) == 0 {
			t.Fatalf("%s has no saved failure", saved)
		}
		for _, path := range paths {
			sc, err := scenario.Load(path)
			check(t, err)
			if sc.ReplayTest != "" && !s.onMachines {
				continue
			}
			s.mustFail(t, sc, strings.TrimPrefix(filepath.ToSlash(path), filepath.ToSlash(saved)))
		}
	})
}

// TestReplaysOfUnfixedCodeFail runs the regression tests that replay a saved failure with the code that still has the bug.
func TestReplaysOfUnfixedCodeFail(t *testing.T) {
	eachSuiteWith(t, "replay_test.go", func(t *testing.T, s suite) {
		names := strings.Fields(succeed(t, s.dir, s.binary, "-test.list=^TestUnfixed"))
		if len(names) == 0 {
			t.Fatalf("%s has no TestUnfixed", s.dir)
		}
		for _, name := range names {
			got := run(t, s.dir, s.binary, "-test.run=^"+name+"$")
			if got.status == 0 || !strings.Contains(got.stdout, "is not fixed") {
				t.Errorf("%s: want a failure that is not fixed, got %+v", name, got)
			}
		}
	})
}

// movedFailures are the saved scenarios that pass as they are, so that Check finds their failure only near them. Each
// has the reason.
var movedFailures = map[savedFailure]string{
	{"3d8ad19f", "TestFencedWithoutClaim.json"}: "the lock draws an owner value for an extra attempt, which moves its backoffs",
}

// A savedFailure is a file below testdata/driftlock, as a release has saved it.
type savedFailure struct{ release, file string }

// mustFail runs a buggy test with its saved scenario: as the first of a search, and by itself.
func (s suite) mustFail(t *testing.T, sc scenario.Scenario, name string) {
	t.Helper()
	file := "testdata/driftlock/" + name
	failure, _, _ := strings.Cut(sc.About, " in this scenario") // such as "stale-write" or "c1 failed"
	want := failure + " in " + file
	if _, hasMoved := movedFailures[savedFailure{s.release, name}]; hasMoved {
		want = failure + " in a scenario near " + file
	}
	for _, flag := range []string{"-rapid.checks=1", "-rapid.failfile=" + file} {
		got := run(t, s.dir, s.binary, "-test.run=^"+sc.Name+"$", "-rapid.nofailfile", flag)
		if got.status == 0 || !strings.Contains(got.stdout, want) {
			t.Errorf("%s %s: want %q (see movedFailures), got %+v", sc.Name, flag, want, got)
		}
	}
}

// TestFailFilesOfRapidFail replays what properties have saved. Such a file has only rapid's draws, so it fails for as
// long as the generators make the same scenario of them.
func TestFailFilesOfRapidFail(t *testing.T) {
	eachSuiteWith(t, "testdata/failfiles", func(t *testing.T, s suite) {
		for _, path := range glob(t, s.dir+"/testdata/failfiles/*/*.fail") {
			test := filepath.Base(filepath.Dir(path))
			file := filepath.Join("testdata/failfiles", test, filepath.Base(path))
			got := run(t, s.dir, s.binary, "-test.run=^"+test+"$", "-rapid.nofailfile", "-rapid.checks=0", "-rapid.failfile="+file)
			if got.status == 0 || !strings.Contains(got.stdout, "[rapid] failed after 0 tests") {
				t.Errorf("%s no longer fails: %+v", file, got)
			}
		}
	})
}

// TestSavedDrawsFail reruns the scenarios that have the draws of their property. Each message names a drawn value.
func TestSavedDrawsFail(t *testing.T) {
	eachSuiteWith(t, "testdata/draws", func(t *testing.T, s suite) {
		if !s.onMachines {
			return // they were saved on machines
		}
		for _, path := range glob(t, s.dir+"/testdata/draws/*.json") {
			sc, err := scenario.Load(path)
			check(t, err)
			headline, _, _ := strings.Cut(sc.About, ". Cause:")
			_, message, _ := strings.Cut(headline, ": ")
			t.Setenv("DRIFTLOCK_SCENARIO", "testdata/draws/"+filepath.Base(path))
			got := run(t, s.dir, s.binary, "-test.run=^"+sc.Name+"$", "-rapid.nofailfile")
			if got.status == 0 || !strings.Contains(got.stdout, message) {
				t.Errorf("%s: want the failure %q, got %+v", path, message, got)
			}
		}
	})
}

// TestImportKeepsItsVerdicts runs the tests that import simtest/full. Only a binary that "go test" has started builds
// itself again, so they are no suite.
func TestImportKeepsItsVerdicts(t *testing.T) {
	t.Setenv("DRIFTLOCK_STRICT", "")
	for _, dir := range glob(t, "testdata/programs/*/tests/imported") {
		t.Run(filepath.Base(filepath.Dir(filepath.Dir(dir))), func(t *testing.T) {
			got := run(t, dir, "go", "test", "-vet=off", "-v", "-rapid.seed=1", "-rapid.nofailfile", "-rapid.checks=40")
			for _, want := range []string{
				"--- PASS: TestCorrect",
				"--- FAIL: TestBuggy", "two-holders in testdata/driftlock/TestBuggy.json",
				"--- FAIL: TestGated", "idle-action",
			} {
				if !strings.Contains(got.stdout, want) {
					t.Errorf("want %q in\n%s%s", want, got.stdout, got.stderr)
				}
			}
		})
	}
}
