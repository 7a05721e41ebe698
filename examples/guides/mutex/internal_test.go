package mutex

import (
	"math"
	"testing"
	"time"

	"driftlock/internal/testkit/child"
	"driftlock/internal/testkit/example"
	"driftlock/internal/testkit/recorded"
	"driftlock/sim/simlock"
)

func TestMain(m *testing.M) {
	if child.Is() {
		factor = 0.01
	}
	example.Long(TestLock, TestSweep)
	m.Run()
}

func TestReportOfSmallFactor(t *testing.T) {
	out := example.Run(t, TestLock, "-test.short", "-test.run=TestLock/margin").Fails(
		"margin failed .* which need a drift factor of 0.02", "!on the space")
	recorded.Report(t, "../../../docs/testing-a-lock.md", "Test it", out)
}

// The scripts have exact clocks, so they pass with either factor.
func TestScriptsPass(t *testing.T) {
	example.Run(t, TestLock, "-test.short", "-test.skip=TestLock/(margin|loss-noticed|exclusion|free-after-faults)").Passes(
		`(\S+ held ){13}`, "!leaves a free lock")
}

func TestPropertyFindsSmallFactor(t *testing.T) {
	example.Run(t, TestDrift).Fails("a drift factor of 0.02 in your lock", "!redlock.With", "!drift buffer")
}

func TestSweepAgreesWithArithmetic(t *testing.T) {
	const drift = 0.01
	for _, cell := range simlock.Sweep(t, adapter, 0.01, 0.02).Cells {
		validity := ttl.Seconds()*(1-cell.At["drift_factor"].Number) - 0.002
		want := ttl.Seconds()/(1+drift) - validity/(1-drift)
		got := time.Duration(*cell.WorstMargin).Seconds()
		if math.Abs(got-want) > 0.003 {
			t.Errorf("%v: want a margin of %.4f s, got %.4f s", cell.At, want, got)
		}
	}
}
