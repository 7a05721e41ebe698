package proprun_test

import (
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest"
	"driftlock/sim/simtest/internal/proprun"

	"pgregory.net/rapid"
)

func TestRunCountsItsFailedRuns(t *testing.T) {
	sc := scenario.Plain(2, 1)
	overlaps := func(p *sim.Process) {
		defer p.Critical("work")()
		p.Sleep(time.Second)
	}
	var test proprun.Test
	cases := 0
	rapid.Check(t, func(rt *rapid.T) {
		cases++
		test.Run(t, rt, sc, overlaps, simtest.Accept("two-holders"), simtest.AllowWarnings("always-accepted"))
	})
	if failed := test.Coverage().FailedRuns; failed.All != cases || failed.Accepted != cases {
		t.Errorf("%d cases have failed, and the counts are %+v", cases, failed)
	}
}
