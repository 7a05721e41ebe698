package staleness

import (
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/history"
	"driftlock/sim/scenario"
)

func TestFaultsPutOffTheEnd(t *testing.T) {
	const second = clock.Duration(time.Second)
	write, ttl := Span{10 * second, 11 * second}, 5*second
	for _, c := range []struct {
		name   string
		delays []Span // in seconds
		stepBy clock.Duration
		want   clock.Duration
	}{
		{name: "no fault", want: 17 * second},
		{name: "a delay long before the write", delays: []Span{{1, 3}}, want: 17 * second},
		{name: "a delay after the write", delays: []Span{{13, 30}}, want: 17 * second},
		{name: "a delay during the write", delays: []Span{{9, 30}}, want: 36 * second},
		{name: "a second delay during the first", delays: []Span{{29, 40}, {9, 30}}, want: 46 * second},
		{name: "a step back", stepBy: -3 * second, want: 20 * second},
		{name: "a step ahead", stepBy: 3 * second, want: 17 * second},
	} {
		var h history.History
		for _, delay := range c.delays {
			var strike history.Injection
			strike.From = delay.From * second
			strike.For = (delay.To - delay.From) * second
			h.Injections = append(h.Injections, strike)
		}
		if c.stepBy != 0 {
			h.Scenario.Faults = []scenario.Fault{{Kind: fault.Step, On: "A", At: 14 * second, By: c.stepBy}}
		}
		if got := Ends(&h, write, ttl); got != c.want {
			t.Errorf("%s: a value may be stale until %v, want %v", c.name, got, c.want)
		}
	}
}
