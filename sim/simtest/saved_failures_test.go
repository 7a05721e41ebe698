package simtest_test

import (
	"os"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/simtest"
)

func init() {
	subjects["needs drift"] = func(t *testing.T) {
		space := small().Calm().Drift(5000 * clock.PPM)
		if os.Getenv("PREVENTED") != "" {
			space = space.Drift(10 * clock.PPM)
		}
		simtest.Check(t, space, func(p *sim.Process) {
			began := p.TrueTime()
			if p.Sleep(10*time.Second) == nil && p.TrueTime()-began < 9990*time.Millisecond {
				p.Fatalf("it woke early")
			}
		})
	}
}

func TestSavedFailureSaysThatTheSpaceRulesItOut(t *testing.T) {
	const note = "The test's space no longer has this scenario"
	d := newDesk(t, "needs drift")
	d.shell("$TEST", "it woke early", "status 1")
	d.shell("$TEST", "which an earlier run has saved", "!"+note, "status 1")
	d.shell("PREVENTED=1 $TEST", "which an earlier run has saved", note, "status 1")
}
