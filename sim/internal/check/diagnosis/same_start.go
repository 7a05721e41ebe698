package diagnosis

import (
	"fmt"

	"driftlock/clock"
	"driftlock/internal/overlay/hooks"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/scenario"
)

// sameStartAdvice says if a failure needs two machines that start in the same nanosecond, and otherwise returns "".
//
// The experiment moves a wall clock and not the start, which would also undo any race in a scenario without latency. It moves the
// clock both ways, because one way may undo a failure that has been shrunk to an overlap of a nanosecond.
func (d Diagnoser) sameStartAdvice(b *budget, o *outcome.Outcome) string {
	if !hooks.Enabled() || o.Kind == outcome.Exited { // without machines, package time ignores the wall clock
		return ""
	}
	isCuredBy := func(nanoseconds clock.Duration) bool {
		sc, moved := withStartsApart(o.Scenario, nanoseconds)
		return moved != "" && d.vanishes(b, sc)
	}
	if !isCuredBy(1) || !isCuredBy(-1) {
		return ""
	}
	_, machines := withStartsApart(o.Scenario, 1)
	return fmt.Sprintf("take IDs and seeds from crypto/rand, and not from the clock: this run needs machines that start in the same "+
		"nanosecond, as %s do. It passes if their wall clocks differ by 1ns", machines)
}

// withStartsApart moves the wall clock of each client that starts at the same reading as an earlier one. It names the first
// such pair, or returns "" if there is none.
func withStartsApart(sc scenario.Scenario, by clock.Duration) (_ scenario.Scenario, pair string) {
	sc = sc.Clone()
	starters := map[clock.Duration][]string{}
	for i, c := range sc.Clients {
		if c.Host {
			continue
		}
		reading := c.Start + c.Clock.Offset
		earlier := starters[reading]
		if len(earlier) > 0 && pair == "" {
			pair = earlier[0] + " and " + c.Name
		}
		sc.Clients[i].Clock.Offset += by * clock.Duration(len(earlier))
		starters[reading] = append(earlier, c.Name)
	}
	return sc, pair
}
