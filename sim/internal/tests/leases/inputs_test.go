package leases

import (
	"testing"
	"time"

	"driftlock/internal/testkit/machines"
	"driftlock/sim"
	"driftlock/sim/simtest"

	"pgregory.net/rapid"
)

// One of three drawn allowances is too small. Its place in the list, and who draws it, must not matter.
func TestMarginIsTheLeastOfDrawnSettings(t *testing.T) {
	machines.Need(t)
	const least = -20 * time.Millisecond
	for _, isShared := range []bool{true, false} {
		for place := range 3 {
			allowances := []time.Duration{100 * time.Millisecond, 200 * time.Millisecond, 300 * time.Millisecond}
			allowances[place] = least
			draw := simtest.Input[time.Duration]
			if isShared {
				draw = simtest.SharedInput
			}
			m := simtest.Margins(t, sim.Service().Drift(0), func(p *sim.Process) {
				l := lease{Name: "export", TTL: 10 * time.Second, Work: shortBounded}
				l.Allowance = draw(p, rapid.SampledFrom(allowances), "allowance")
				l.run(p, dialRedis(p, false))
			})[0]
			if m.Value == nil || m.AtMost || (time.Duration(*m.Value)-least).Abs() > tolerance {
				t.Errorf("with %v (shared: %v): want %v, got %v", allowances, isShared, least, m)
			}
		}
	}
}
