package margin

import (
	"testing"

	"driftlock/clock"
	"driftlock/sim/internal/check/searchplan"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/space"
)

// The request is sent at 5 s, and the work ends before any deadline shows.
func TestHeartbeatToAListIsNoRenewal(t *testing.T) {
	const meanwhile = 5*sec + ms
	for name, c := range map[string]struct {
		holder baseline
		margin clock.Duration
		want   searchplan.Reason
	}{
		"another request renews the key": {baseline{renewedAt: []clock.Duration{3 * sec}}, sec, searchplan.NoTrace},
		"this request renews it":         {baseline{renewedAt: []clock.Duration{3 * sec, meanwhile}}, sec, searchplan.EndsEarly},
		"this request sets a key":        {baseline{renewedAt: []clock.Duration{3 * sec}, keys: []lockKey{{meanwhile, sec}}}, sec, searchplan.EndsEarly},
		"the lease may be elsewhere":     {baseline{}, sec, searchplan.EndsEarly},
		"the margin is negative":         {baseline{renewedAt: []clock.Duration{3 * sec}}, -sec, searchplan.EndsEarly},
	} {
		request := cutPoint{renewal: target.CallID{Name: "ZADD"}, firstSent: 5 * sec, lastAnswered: 5*sec + 2*ms}
		settings := space.Settings{LongestPause: 100 * sec}
		r := cutResult{cutSearch: &cutSearch{env: &env{settings: settings}, baseline: &c.holder, cutPoint: request, scale: 10 * sec}}
		if got := r.skipReason(&searchplan.Margin{Is: c.margin}); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
