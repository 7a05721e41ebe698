package sim

import (
	"os"
	"runtime/debug"
	"slices"
	"strconv"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim/scenario"
)

const (
	ms    = clock.Duration(time.Millisecond)
	sec   = clock.Duration(time.Second)
	milli = int64(time.Millisecond)
)

// broken returns the margins of the violations of a promise.
func broken(v Verdict, promise scenario.Invariant) (margins []time.Duration) {
	for _, x := range v.Violations {
		if x.Invariant == promise {
			margins = append(margins, x.Margin)
		}
	}
	return margins
}

// raced reports whether the race detector slows everything down.
func raced() bool {
	info, _ := debug.ReadBuildInfo()
	return slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"})
}

// runs returns how many scenarios a test runs: few by default, a part of that under the race
// detector, or the number in DRIFTLOCK_RUNS.
func runs(t *testing.T, few uint64) uint64 {
	t.Helper()
	if n := os.Getenv("DRIFTLOCK_RUNS"); n != "" {
		many, err := strconv.ParseUint(n, 10, 64)
		if err != nil {
			t.Fatalf("DRIFTLOCK_RUNS=%s: a number of runs is expected", n)
		}
		return many
	}
	if raced() {
		return few / 20
	}
	return few
}
