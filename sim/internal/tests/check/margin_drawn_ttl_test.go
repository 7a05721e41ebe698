package check_test

import (
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/search"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
)

// The clocks are 0.5 % slow and fast, so the margin is TTL/1.005 - validity/0.995.
func TestDrawnTTLHasItsLeastMargin(t *testing.T) {
	thorough(t)
	for name, c := range map[string]struct {
		validity func(ttl time.Duration) time.Duration
		want     string
	}{
		"a share":          {func(ttl time.Duration) time.Duration { return ttl - ttl/50 }, `Margin: (79|8\d)ms or less with a TTL of 8(\.0\d*)?s`},
		"a fixed reserve":  {func(ttl time.Duration) time.Duration { return ttl - time.Second }, `Margin: 88\dms or less with a TTL of 11\.9\d*s`},
		"a fixed validity": {func(time.Duration) time.Duration { return 7 * time.Second }, `Margin: 9\d\dms or less with a TTL of 8(\.0\d*)?s`},
	} {
		t.Run(name, func(t *testing.T) {
			s := search.New(newJudge(t, func(p *sim.Process) {
				ttl := 8*time.Second + time.Duration(p.Rand("jitter", 4000))*time.Millisecond
				briefly(p, takes(p, simredis.Client(p, "A"), ttl, c.validity(ttl)))
			}, simtest.MinMargin(0)), space.Space(sim.Service()), search.Config{})
			o := s.Measure(func() bool { return true })
			result{failed: o != nil || len(s.Coverage.Plan.Unmeasured()) > 0, text: s.Coverage.Brief("test")}.hasNoFailedRun(t, c.want)
		})
	}
}
