package simtest_test

import (
	"context"
	"testing"
	"time"

	"driftlock/internal/testkit/machines"
	"driftlock/sim"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
)

func init() {
	subjects["outer context"] = func(t *testing.T) {
		ctx, cancel := context.WithTimeout(context.Background(), time.Hour)
		defer cancel() // this ends the test binary
		simtest.Check(t, small(), func(p *sim.Process) { simredis.Client(p, "A").Ping(ctx) })
	}
}

func TestOuterContextNamesTheFixBeforeTheCrash(t *testing.T) {
	machines.Need(t)
	d := quickDesk(t, "outer context")
	const fix = `use p\.Context\(\) in place of that context`
	d.shell("$TEST -test.v=false", fix, "!status 0")
	d.shell("$TEST -test.v=false", "which an earlier run has saved", fix, "!status 0")
}
