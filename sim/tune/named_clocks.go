package tune

import (
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/driftfactor"
)

// A Clock is a kind of clock, and how it is corrected when it is wrong.
type Clock struct {
	Name  string
	About string
	Slew  clock.Drift   // how much faster or slower than true time it runs at most; 0: no known limit
	Jump  time.Duration // a larger error is corrected at once; 0: none is
}

// Clocks are the clocks that have a name: quartz, chrony, chrony-limited, ntpd and timesyncd. The limits are those
// of docs/reference/drift-math.md.
var Clocks = convertClocks[Clock](driftfactor.Clocks)

// ClockNames are the names of Clocks.
func ClockNames() (names []string) {
	return driftfactor.Names(convertClocks[driftfactor.Clock](Clocks))
}

func convertClocks[To, From Clock | driftfactor.Clock](clocks []From) (converted []To) {
	for _, c := range clocks {
		converted = append(converted, To(c))
	}
	return converted
}
