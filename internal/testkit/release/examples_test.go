package release

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"driftlock/internal/testkit/testservers"
	"driftlock/sim/scenario"
	"driftlock/sim/simmysql"
	"driftlock/sim/simpg"
)

const correctUses = "/^(correct|passes)$"

// correctExamples are the tests among the examples of each release that must pass. The others expect a report, whose
// wording may change. An example that a later release has left unchanged is listed once.
var correctExamples = []struct {
	release, module, packages, tests string
	slow                             bool
}{
	{"e6fc82c", "examples/libraries", "./...", correctUses, true},
	{"e6fc82c", "examples/redislibs", "./...", correctUses, true},
	{"c20d61c", "examples", "./...", ".", true},
	{"c20d61c", "examples/deposits", ".", "^TestDeposits$", false},
	{"c20d61c", "examples/libraries", "./...", correctUses, true},
	{"c20d61c", "examples/redislibs", "./...", correctUses, true},
	{"3d8ad19f", "examples/guides", "./schedule ./token", "^Test(EveryOnce|WithLeeway)$", false},
	{"3d8ad19f", "examples/guides", "./election", "^TestMargin$", true},
	{"3d8ad19f", "examples/reporter", ".", "^TestFixed$", false},
	{"3d8ad19f", "examples/postgres", ".", "^TestVersion$", true},
	{"3d8ad19f", "examples/postgres", ".", "^Test(Fenced|UniqueKey|SkipLocked|VersionWithFake)$", true},
	{"3d8ad19f", "examples/postgres", "./libraries", "^Test(GORM|River)$", true},
	// Its test of go-zero is not correct: it uses one owner value again, so a late release can delete the next lock.
	// Each run of etcd leaves 64 MB on the disk, and -short makes few.
	{"3d8ad19f", "examples/otherlocks", "./etcd -short", "^TestLeaseOutlastsRun$", true},
	{"295bd392", "examples", "./linearizable", "^TestWithoutCache$", false},
	{"295bd392", "examples/postgres", ". ./tickets", "^Test(Claim|Fixed)$", true},
	{"9284850c", "examples", "./guides/lease ./guides/seats", "^Test(Margin|CancelAtOnce)$", false},
	{"9284850c", "examples/postgres", ".", "^TestVersionWithstandsFailover$", true},
	{"0dfaf381", "examples/postgres", ".", "^TestAdvisoryLockOnItsConnection$", true},
	{"0dfaf381", "examples/mysql", ".", "^Test(ForUpdate|GetLockOnItsConnection|UniqueOrder)$", true},
	{"9def6e02", "examples", "./guides/profiles", "^TestProfiles$", true},
	{"6b4fa8af", "examples/postgres", ".", "^TestAdvisoryLockOnItsConnection$", true},
	{"3a263ddb", "examples", "./guides/mutex", "^Test(SlowClock|Drift|Sweep)$", false},
	{"6ebe3d35", "examples", "./guides/mutex", "^Test(SlowClock|SilentServer|DeletedKeys|Drift|Sweep)$", false},
	{"6ebe3d35", "examples", "./guides/mutex -short", "^TestLock$", true},
	{"cdc40b55", "examples", "./guides/lease", "^TestMargin$", false},
	{"59fd829a", "examples", "./guides/injection", ".", false},
	{"a6df39f3", "examples", "./guides/injection", "^TestAllowanceCoversSkew$", false},
}

// TestExamples runs the correct tests among the examples of a release, on today's simulator.
func TestExamples(t *testing.T) {
	for _, c := range correctExamples {
		t.Run(c.release+"/"+c.module, func(t *testing.T) {
			if c.slow && !long() {
				t.Skip("it is slow, or compiles large libraries: set DRIFTLOCK_LONG=1")
			}
			needRecent(t, c.release)
			args := []string{"test", "-v", "-mod=mod", "-vet=off", "-timeout=1h", "-run=" + c.tests}
			args = append(args, "-skip=TestOtherProcessesRepeat")
			args = append(args, strings.Fields(c.packages)...)
			if !long() {
				args = append(args, "-rapid.checks=40")
			}
			out := succeed(t, exampleModule(t, c.release, c.module), current.replay(t), args...)
			if !strings.Contains(out, "--- PASS") {
				t.Errorf("no test ran:\n%s", out)
			}
		})
	}
}

// TestSavedFailuresOfExamples runs the buggy tests among the examples of a release, with the scenarios that they saved
// there.
func TestSavedFailuresOfExamples(t *testing.T) {
	t.Setenv("FAIL", "1") // the test itself fails, and not a child of it
	for _, c := range []struct{ release, module, folder string }{
		{"3d8ad19f", "examples/deposits", "."},
		{"3d8ad19f", "examples/guides", "election"},
		{"3d8ad19f", "examples/guides", "schedule"},
		{"3d8ad19f", "examples/guides", "token"},
		{"3d8ad19f", "examples/reporter", "."},
		{"3d8ad19f", "examples/postgres", "."},
		{"295bd392", "examples", "linearizable"},
		{"295bd392", "examples/postgres", "."},
		{"295bd392", "examples/postgres", "tickets"},
		{"9284850c", "examples", "guides/lease"},
		{"9284850c", "examples", "guides/seats"},
		{"0dfaf381", "examples/mysql", "."},
	} {
		name := filepath.Join(c.release, c.module, c.folder)
		t.Run(name, func(t *testing.T) {
			needRecent(t, c.release)
			dir := filepath.Join(exampleModule(t, c.release, c.module), c.folder)
			s := suite{c.release, dir, filepath.Join(t.TempDir(), "example.test"), true}
			s.build(t, "-mod=mod")

			kept, saved := filepath.Join("testdata/failures", name), filepath.Join(dir, "testdata/driftlock")
			check(t, os.CopyFS(saved, os.DirFS(kept)))
			defer os.RemoveAll(saved)
			for _, path := range glob(t, kept+"/*.json") {
				sc, err := scenario.Load(path)
				check(t, err)
				s.mustFail(t, sc, filepath.Base(path))
			}
		})
	}
}

// exampleModule returns the folder of a module of a release, which now imports today's Driftlock.
func exampleModule(t *testing.T, release, module string) (dir string) {
	t.Helper()
	switch module {
	case "examples/postgres":
		needServer(t, "postgres", simpg.Available())
	case "examples/mysql":
		needServer(t, "mariadb", simmysql.Available())
	}
	today, err := filepath.Abs(string(current))
	check(t, err)
	released := unpack(t, release, scratch)
	dir = filepath.Join(string(released), module)
	succeed(t, dir, "go", "mod", "edit", "-replace=driftlock="+today)
	succeed(t, dir, "go", "mod", "edit", "-require="+ownVersion(t, "golang.org/x/sys"))
	released.keepHelper(t, module)
	return dir
}

// ownVersion returns MODULE@VERSION as this module requires it. With another version, each package that imports the
// module would be compiled once more.
func ownVersion(t *testing.T, module string) string {
	t.Helper()
	return strings.TrimSpace(succeed(t, ".", "go", "list", "-m", "-f={{.Path}}@{{.Version}}", module))
}

// needServer skips or fails the test if the search for a server has ended with an error.
func needServer(t *testing.T, kind testservers.Kind, err error) {
	t.Helper()
	if err != nil {
		testservers.Need(t, kind, errors.Join(testservers.ErrMissing, err))
	}
}

// keepHelper gives a module its own copy of the internal package that checks the reports of examples. So today's is free to change.
func (tr tree) keepHelper(t *testing.T, module string) {
	t.Helper()
	const helper = "internal/testkit/child"
	source, err := os.ReadFile(filepath.Join(string(tr), helper, "child.go"))
	if errors.Is(err, fs.ErrNotExist) {
		return // of a release before 3d8ad19f
	}
	check(t, err)
	dir := filepath.Join(string(tr), module)
	check(t, os.MkdirAll(filepath.Join(dir, helper), 0o755))
	check(t, os.WriteFile(filepath.Join(dir, helper, "child.go"), source, 0o644))

	imports := strings.NewReplacer(`"driftlock/`+helper+`"`, `"driftlock/`+module+"/"+helper+`"`)
	check(t, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || path == dir {
			return err
		}
		if _, err := os.Stat(filepath.Join(path, "go.mod")); err == nil {
			return fs.SkipDir // another module
		}
		if !strings.HasSuffix(path, ".go") {
			return nil
		}
		return os.WriteFile(path, []byte(imports.Replace(read(t, path))), 0o644)
	}))
}
