package node

import (
	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
)

// changeClocks applies faults to the clocks. Faults of the same kind never overlap.
func (m *Machine) changeClocks(usual clock.Rate, edges []edge) {
	rate, frozen, suspended, blackout := usual, false, false, false
	for _, e := range edges {
		jump := int64(0)
		switch e.fault.Kind {
		case fault.Step:
			jump = int64(e.fault.By)
		case fault.Freeze:
			frozen = e.begins
		case fault.Suspend:
			suspended = e.begins
		case fault.Blackout:
			blackout = e.begins
		case fault.Rate:
			if rate = usual; e.begins {
				rate = e.fault.Rate
			}
		}
		m.Wall.change(e.at, jump, rate, frozen || blackout)
		m.mono.change(e.at, 0, rate, suspended || blackout)
		m.Boot.change(e.at, 0, rate, blackout)
	}
}
