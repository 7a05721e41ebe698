package realbugs

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"driftlock/internal/testkit"
)

// table is that of docs/reference/benchmarks.md. A report is a regular expression, or "" for a pass. It names the
// invariant and the place of the bug, and no fault, because a stronger search may find the bug with another.
var table = []struct {
	test   string
	fixed  bool
	report string
}{
	{"TestRedsyncExtends", false, `stale-write .* Cause: .*EVAL\w* at redsync/`},
	{"TestRedsyncExtends", true, ""},
	{"TestWorkDoesEachJob", false, `no-recovery .* Redis: .*inprogress`},
	{"TestWorkSurvivesCrashes", false, `no-recovery .* Redis: .*inprogress`},
	{"TestWorkSurvivesCrashes", true, ""},
	{"TestWorkStops", false, `stuck-shutdown .* Known: .*Pool.Stop`},
	{"TestWorkStops", true, ""},
	{"TestWorkDoesEachJob", true, `no-recovery .* Cause: .*EVAL\w* at work/worker.go:\d+`},
	{"TestAsynqDoesEachTask", true, ""},
	{"TestCacheEntriesExpire", false, `served at the age of .* Line: gocache_test.go:\d+`},
	{"TestRaftShutsDown", false, `never ends.* Stack: in \S+shutdownFuture\)\.Error.*netPipeline\)\.AppendEntries`},
	{"TestNeoqStarts", false, `never ends.* Stack: in \S+PgBackend\)\.Start`},
	{"TestThrottledKeepsItsRate", false, `requests were admitted in .* GET limit:user → nil`},
	{"TestThrottledWithLongerTTLs", false, ""},
}

// TestTable searches with the default budget. Each bug must be found with five seeds.
func TestTable(t *testing.T) {
	if os.Getenv("DRIFTLOCK_LONG") == "" {
		t.Skip("takes minutes: set DRIFTLOCK_LONG=1")
	}
	binaries := map[bool]string{false: build(t), true: build(t, "-modfile=fixed.mod", "-tags=fixed")}
	for _, row := range table {
		seeds := 5
		if row.report == "" {
			seeds = 1
		}
		for seed := 1; seed <= seeds; seed++ {
			t.Run(fmt.Sprintf("%s/fixed=%v/%d", row.test, row.fixed, seed), func(t *testing.T) {
				t.Parallel()
				search := exec.Command(binaries[row.fixed], "-test.v", "-test.run=^"+row.test+"$",
					fmt.Sprint("-rapid.seed=", seed), "-rapid.nofailfile")
				search.Env = append(os.Environ(), "FAIL=1", testkit.ShrinkTime)
				out, err := search.CombinedOutput()
				text := strings.Join(strings.Fields(string(out)), " ")
				passed := err == nil && strings.Contains(text, "--- PASS: "+row.test+" ")
				t.Logf("%s", out)
				if passed != (row.report == "") || !regexp.MustCompile(row.report).MatchString(text) {
					t.Errorf("%v, want %q in that output", err, row.report)
				}
			})
		}
	}
}

// build returns the test binary of this package.
func build(t *testing.T, flags ...string) (binary string) {
	t.Helper()
	binary = filepath.Join(t.TempDir(), "realbugs.test")
	args := append([]string{"tool", "replay", "test", "-vet=off", "-c", "-o", binary}, flags...)
	if out, err := exec.Command("go", args...).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return binary
}
