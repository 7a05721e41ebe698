package node

import "driftlock/clock"

// changeClocks applies faults to the clocks. Faults of the same kind never overlap.
func (m *Machine) changeClocks(usual clock.Rate, edges []edge) {
	rate, frozen, suspended, blackout := usual, false, false, false
	for _, e := range edges {
		jump := int64(0)
		switch e.fault.Kind {
		case ClockStep:
			jump = int64(e.fault.By)
		case ClockFreeze:
			frozen = e.begins
		case Suspend:
			suspended = e.begins
		case Blackout:
			blackout = e.begins
		case ClockRate:
			rate = usual
			if e.begins {
				rate = e.fault.Rate
			}
		}
		m.Wall.change(e.at, jump, rate, frozen || blackout)
		m.mono.change(e.at, 0, rate, suspended || blackout)
		m.Boot.change(e.at, 0, rate, blackout)
	}
}
