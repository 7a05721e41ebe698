// Package testkit has what Driftlock's own tests share. The folders below it have servers and a browser for them, and
// the tests of the repository as a whole.
//
// A test says what it costs or needs by calling a gate first: Slow, Thorough, Long, Unix, or one of package machines.
// A script names tests only to run them again in a special way.
package testkit

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"testing"
)

// Tests match the output of the processes that they start, so that output must be the same on each machine. The variable CI
// would add a line to each report of a failure, and a slow machine would add progress lines. A test of those lines sets
// DRIFTLOCK_PROGRESS=1 for its process.
func init() {
	os.Unsetenv("CI")
	if os.Getenv("DRIFTLOCK_PROGRESS") == "" {
		os.Setenv("DRIFTLOCK_PROGRESS", "0")
	}
}

// ShrinkTime belongs into the environment of each process that a test starts to see its report. With rapid's default of
// 30 s, a busy machine would cut shrinking short, and the report would be another.
const ShrinkTime = "RAPID_SHRINKTIME=1h"

// Seed is the default of -rapid.seed for a package that wants the same cases in each run. RAPID_SEED still chooses others.
func Seed() string { return cmp.Or(os.Getenv("RAPID_SEED"), "1") }

// FixSeed gives rapid the same cases in each run of one test, unless -rapid.seed or RAPID_SEED chooses others. It is
// for a test of a figure that is measured and not guaranteed, which some rare seed would fail. A property of safety
// keeps its random seed. The test must not be parallel, because the seed is a flag.
func FixSeed(t testing.TB) {
	t.Helper()
	seed := flag.Lookup("rapid.seed").Value
	if seed.String() != "0" {
		return
	}
	t.Setenv("RAPID_SEED", "1") // for child processes; it also refuses a parallel test
	seed.Set("1")
	t.Cleanup(func() { seed.Set("0") })
}

// FewerCases lowers the default of -rapid.checks, unless the thorough tests are wanted or RAPID_CHECKS is set. Call it in
// the TestMain of a package whose properties are costly.
func FewerCases(n int) {
	if !IsThorough() && os.Getenv("RAPID_CHECKS") == "" {
		flag.Set("rapid.checks", strconv.Itoa(n))
	}
}

// SetFlag sets a flag until the test ends. The test must not be parallel.
func SetFlag(t testing.TB, name, value string) {
	t.Helper()
	f := flag.Lookup(name).Value
	old := f.String()
	if err := f.Set(value); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Set(old) })
}

// Slow skips a test that takes about a second or more, if only the quick ones are wanted.
func Slow(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("slow: run it without -short")
	}
}

// Thorough skips a test that is too slow for each "go test ./...". Both .ci/run and .ci/long run it, but
// .ci/run not on machines: see machines.Thorough.
func Thorough(t testing.TB) {
	t.Helper()
	if !IsThorough() {
		Skip(t, "thorough tests: set DRIFTLOCK_THOROUGH=1")
	}
}

// IsThorough reports whether such tests are wanted.
func IsThorough() bool { return os.Getenv("DRIFTLOCK_THOROUGH") != "" || IsLong() }

// Long skips a test that only .ci/long runs, because it takes minutes or compiles much.
func Long(t testing.TB) {
	t.Helper()
	if !IsLong() {
		Skip(t, "long tests: set DRIFTLOCK_LONG=1")
	}
}

// IsLong reports whether tests are wanted in their long form.
func IsLong() bool { return os.Getenv("DRIFTLOCK_LONG") != "" }

// Unix skips a test that needs a Unix shell or signals, on Windows.
func Unix(t testing.TB) {
	t.Helper()
	if runtime.GOOS == "windows" {
		t.Skip("it needs a Unix shell or signals")
	}
}

// Skip skips a test, and says so even without -v. What names the kind of test, and how to run it.
func Skip(t testing.TB, what string) {
	t.Helper()
	_, wasAnnounced := announced.LoadOrStore(what, true)
	if !wasAnnounced && !testing.Verbose() {
		announce(what)
	}
	t.Skip("skipped " + what)
}

// announced has what this process has said that it skips.
var announced sync.Map

// announce writes to the terminal, if there is one, because "go test ./..." drops the output of a package that passes.
func announce(what string) {
	terminal, err := os.OpenFile("/dev/tty", os.O_WRONLY, 0)
	if err != nil {
		return
	}
	defer terminal.Close()
	pkg := strings.TrimSuffix(filepath.Base(os.Args[0]), ".test")
	fmt.Fprintf(terminal, "skip\t%s: %s\n", pkg, what)
}
