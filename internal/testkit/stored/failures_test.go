package stored

import (
	"errors"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"driftlock/internal/testkit"
	"driftlock/internal/testkit/testservers"
	"driftlock/sim/scenario"
	"driftlock/sim/simmysql"
	"driftlock/sim/simpg"
)

// A workload is a folder below workloads, such as "59fd829a/tests".
type workload string

// eachFile runs a subtest for each kept scenario that matches a pattern. Its path is relative to the workload's folder.
func eachFile(t *testing.T, pattern string, test func(t *testing.T, w workload, file string, sc scenario.Scenario)) {
	for _, found := range glob(t, "workloads/*/*/"+pattern) {
		name := strings.TrimPrefix(filepath.ToSlash(found), "workloads/")
		folder, rest, _ := strings.Cut(name, "/testdata/")
		t.Run(folder+"/"+path.Base(rest), func(t *testing.T) {
			sc, err := scenario.Load(found)
			check(t, err)
			test(t, workload(folder), "testdata/"+rest, sc)
		})
	}
}

// needServer skips the test if the workload's database is missing, and reports whether it has one.
func (w workload) needServer(t *testing.T) bool {
	var kind testservers.Kind
	var available func() error
	switch path.Base(string(w)) {
	case "postgres", "tickets":
		kind, available = "postgres", simpg.Available
	case "mysql":
		kind, available = "mariadb", simmysql.Available
	default:
		return false
	}
	testkit.Slow(t)
	if err := available(); err != nil {
		testservers.Need(t, kind, errors.Join(testservers.ErrMissing, err))
	}
	return true
}

// binary returns the tests of the workloads, built for basic or for full simulation.
func (w workload) binary(t *testing.T, onMachines bool) string {
	name, builder := "basic.test", "go"
	args := []string{"test", "-vet=off", "-ldflags=-w", "-c"}
	if onMachines {
		name, builder = "full.test", replay(t)
		args = append(args, "-gcflags=all=-dwarf=false") // so it shares its compiled packages with each other "replay test"
	}
	if w.needServer(t) {
		name = "databases-" + name
		args = append(args, "-tags=databases")
	}
	return built(name, func(binary string) { succeed(t, ".", builder, append(args, "-o", binary, "./workloads")...) })
}

// run runs some of the workload's tests beside a copy of its testdata, so that they cannot change a kept file.
func (w workload) run(t *testing.T, onMachines bool, tests string, flags ...string) outcome {
	return w.runWith(t, filepath.Join("workloads", string(w), "testdata"), onMachines, tests, flags...)
}

// runWith is like run, but copies another folder as the workload's testdata.
func (w workload) runWith(t *testing.T, testdata string, onMachines bool, tests string, flags ...string) outcome {
	binary, dir := w.binary(t, onMachines), t.TempDir()
	check(t, os.CopyFS(filepath.Join(dir, "testdata"), os.DirFS(testdata)))
	t.Setenv("WORKLOAD", string(w))
	return run(t, dir, binary, append(flags, "-test.run="+tests, "-rapid.seed=1", "-rapid.nofailfile")...)
}

// TestSavedFailuresFail runs each buggy test, in the kind of simulation that has saved its failure. Check must find the
// failure from the file. Timing may change between releases, so it may find it nearby, or on another client.
func TestSavedFailuresFail(t *testing.T) {
	test := func(t *testing.T, w workload, file string, sc scenario.Scenario) {
		failure, _, _ := strings.Cut(sc.About, " in this scenario") // such as "stale-write" or "c1 failed"
		words := strings.Fields(failure)
		want := regexp.MustCompile(words[len(words)-1] + " in (a scenario near )?" + regexp.QuoteMeta(file))
		got := w.run(t, sc.ReplayTest != "", "^"+sc.Name+"$", "-rapid.checks=1")
		if got.status == 0 || !want.MatchString(got.stdout) {
			t.Errorf("want a failure that matches %q, got status %d and\n%s%s", want, got.status, got.stdout, got.stderr)
		}
	}
	eachFile(t, "testdata/driftlock/*.json", test)
	eachFile(t, "testdata/driftlock/*/*.json", test) // of subtests
}

// TestFailuresSavedByLaterReleasesFail replays the files that a release has saved for the workload of an earlier release.
func TestFailuresSavedByLaterReleasesFail(t *testing.T) {
	for _, c := range []struct{ release, workload, test, want string }{
		{"1a172ffb", "dc5ed723", "TestBuggyBlackout", "two-holders in testdata/driftlock/TestBuggyBlackout.json"},
		{"1a172ffb", "46022766", "TestBuggyPeersProperty", "trusted-too-long in testdata/driftlock/TestBuggyPeersProperty.json"},
		{"1a172ffb", "69189102", "TestBuggyParcels", "137 parcels do not fit into 3 trucks"},
	} {
		testdata := filepath.Join("testdata/files", c.release, "failures", c.workload)
		got := workload(c.workload+"/tests").runWith(t, testdata, false, "^"+c.test+"$", "-rapid.checks=0")
		if got.status == 0 || !strings.Contains(got.stdout, c.want) {
			t.Errorf("want %+v, got %+v", c, got)
		}
	}
}

// TestSavedOutagesFail: these failures need the outage budget of their release, two node timeouts. The search would find
// another failure nearby, so the file itself must fail.
func TestSavedOutagesFail(t *testing.T) {
	for _, test := range []string{"TestBuggyOutage", "TestBuggyOutageOfOwnLock"} {
		want := "c1 failed in testdata/driftlock/" + test + ".json"
		got := workload("dc5ed723/tests").run(t, false, "^"+test+"$", "-rapid.checks=1")
		if got.status == 0 || !strings.Contains(got.stdout, want) {
			t.Errorf("want %q, got %+v", want, got)
		}
	}
}

// TestSavedDrawsFail reruns the scenarios that have the draws of their property. Each message names a drawn value.
func TestSavedDrawsFail(t *testing.T) {
	eachFile(t, "testdata/draws/*.json", func(t *testing.T, w workload, file string, sc scenario.Scenario) {
		headline, _, _ := strings.Cut(strings.TrimSuffix(sc.About, "."), ". Cause:")
		_, message, _ := strings.Cut(headline, ": ")
		t.Setenv("DRIFTLOCK_SCENARIO", file)
		got := w.run(t, sc.ReplayTest != "", "^"+sc.Name+"$")
		if got.status == 0 || !strings.Contains(got.stdout, message) {
			t.Errorf("want the failure %q, got %+v", message, got)
		}
	})
}

// TestPropertyRepeatsSavedDraws: these files have rapid's words, but neither the values nor where the scenario's words end.
func TestPropertyRepeatsSavedDraws(t *testing.T) {
	for test, want := range map[string]string{
		"TestBuggyParcels": "137 parcels do not fit into 3 trucks",
		"TestBuggySlowJob": "a job of 9 s has outlasted its lock",
	} {
		got := workload("69189102/tests").run(t, false, "^"+test+"$", "-rapid.checks=0")
		if got.status == 0 || !strings.Contains(got.stdout, want) {
			t.Errorf("want %q, got %+v", want, got)
		}
	}
}

// TestReplaysOfUnfixedCodeFail runs the regression tests that replay a saved failure with the code that still has the bug.
func TestReplaysOfUnfixedCodeFail(t *testing.T) {
	for w, tests := range map[workload]int{"cdc40b55/tests": 2, "59fd829a/tests": 4, "a6df39f3/tests": 2} {
		got := w.run(t, false, "^TestUnfixed")
		if strings.Count(got.stdout, "is not fixed") != tests {
			t.Errorf("%s: want %d failures that are not fixed, got\n%s%s", w, tests, got.stdout, got.stderr)
		}
	}
}
