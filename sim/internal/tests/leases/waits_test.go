package leases

import (
	"fmt"
	"testing"
	"time"

	"driftlock/internal/testkit/machines"
	"driftlock/sim/internal/report"

	"pgregory.net/rapid"
)

// This file has the programs that wait between their grant and their work. A sleep adds to the margin, because the rival sleeps
// too. A wait for a ticker adds nothing, because the tick may come at once.

// A wait is what a program waits for before its work.
type wait struct{ sleeps, ticks bool }

var waits = []wait{{ticks: true}, {sleeps: true}, {sleeps: true, ticks: true}}

func programWith(w wait) *rapid.Generator[program] {
	return rapid.Custom(func(t *rapid.T) program {
		pr := programs.Draw(t, "program")
		pr.Leases = pr.Leases[:1]
		if w.sleeps {
			pr.Leases[0].Prepares = milliseconds(t, "sleep", 5, 500)
		}
		if w.ticks {
			pr.Leases[0].Ticks = milliseconds(t, "period", 200, 1000)
		}
		return pr
	})
}

// rareWaits are programs with a ticker that a quick run has too:
//
//   - 33 sends its grant and other traffic through one helper, at the same instant.
//   - 83 and 387 count from a reply. 83 needs a pause inside its section, and 387 a pause before its tick.
//   - In 116 the grant blocks only the rival, and in 306 it blocks under a timeout.
var rareWaits = []int{33, 83, 116, 306, 387}

func TestMarginAfterAWait(t *testing.T) {
	machines.Need(t)
	alone := places[:3] // among peers, no trial moves the ticker of a rival
	for _, seed := range seedsBelow(len(waits)*max(2, *perPlace/3), rareWaits) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			pr, at := programWith(waits[seed%len(waits)]).Example(seed), alone[seed/len(waits)%len(alone)]
			pr.MeetsRefuter = meetsRefuter(seed)
			plan, failure := measure(t, pr, at, at.optionsFor(t))
			if failure != nil {
				t.Fatalf("%+v\n%s", pr, report.Of(failure, "in the margin's search", nil))
			}
			compare(t, pr, at, plan)
		})
	}
}

// awaitTick waits for a tick that is still to come. The ticker is nil if the lease has none.
func awaitTick(ticker *time.Ticker) {
	if ticker == nil {
		return
	}
	select {
	case <-ticker.C: // the job has skipped this one, for want of a lease
	default:
	}
	<-ticker.C
}
