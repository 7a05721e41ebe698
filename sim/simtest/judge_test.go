package simtest_test

import (
	"testing"

	"driftlock/sim"
	"driftlock/sim/internal/judge"
	"driftlock/sim/simtest/internal/reporting"
)

// newJudge returns the judge that Check would use.
func newJudge(t *testing.T, w sim.Workload, opts ...sim.Option) judge.Judge {
	j := reporting.New(t, w, opts).Judge
	t.Cleanup(j.Close)
	return j
}
