package injection

import (
	"regexp"
	"sync/atomic"
	"testing"
	"time"

	"driftlock/internal/testkit/example"
	"driftlock/internal/testkit/recorded"
	"driftlock/sim"
)

func TestReportOfSmallAllowance(t *testing.T) {
	output := example.Run(t, TestSmallAllowance).Fails("two-holders")
	recorded.Report(t, "../../../docs/properties.md", "Choose the clock", output)
}

// The manual says that p.Clock() hides the bug of TestSmallAllowance.
func TestElapsedClockHasNoSkew(t *testing.T) {
	checkLease(t, func(p *sim.Process) {
		row := sim.Shared(p, "row", func() *atomic.Int64 { return new(atomic.Int64) })
		for p.Sleep(100*time.Millisecond) == nil {
			if take(row, p.Clock()) {
				defer p.Critical("export")()
				p.Sleep(ttl - 100*time.Millisecond)
				return
			}
		}
	})
}

func TestRegressionKeepsItsInput(t *testing.T) {
	t.Chdir(t.TempDir())
	const message = `\d+ items have outlasted the lock`
	found := example.Run(t, TestBatch, "-rapid.nofailfile=false").Fails(message)
	reported := regexp.MustCompile(message).FindAllString(found, -1)
	if len(reported) == 0 {
		t.FailNow() // Fails has said why
	}
	shrunk := reported[len(reported)-1]
	example.Run(t, TestBatchRegression).Fails(`\b` + shrunk)
}
