package mutex

import (
	"math"
	"testing"
	"time"

	"driftlock/internal/testkit/child"
	"driftlock/internal/testkit/recorded"
	"driftlock/sim/tune/grid"
)

func TestReportOfSmallFactor(t *testing.T) {
	out := child.Fails(t, func() {
		defer func(was float64) { factor = was }(factor)
		factor = 0.01
		TestDrift(t)
	}, "a drift factor of 0.02 in your lock", "!redlock.With", "!drift buffer")
	recorded.Report(t, "../../../docs/testing-a-lock.md", "Find a failure with a property", out)
}

func TestSweepAgreesWithArithmetic(t *testing.T) {
	for _, cell := range sweep(t).Cells {
		drift := cell.At["drift"].Number
		validity := ttl.Seconds()*(1-cell.At["my_factor"].Number) - 0.002
		want := ttl.Seconds()/(1+drift) - validity/(1-drift)
		got := time.Duration(*cell.WorstMargin).Seconds()
		if math.Abs(got-want) > 0.003 || (cell.Status == grid.Held) != (want > 0) {
			t.Errorf("%v: want a margin of %.4f s, got %.4f s, %s", cell.At, want, got, cell.Status)
		}
	}
}
