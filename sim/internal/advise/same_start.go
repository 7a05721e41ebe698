package advise

// This file recognizes a failure that needs two machines to start in the same nanosecond. Say each client takes the ID
// of its lock from time.Now().UnixNano(). In a simulation, c1 and c2 then get the same ID, and both believe that the
// lock is theirs.
//
// The experiment moves a wall clock by one nanosecond. It doesn't move the start, which would also undo any race in a
// scenario without latency. It moves the clock both ways, because one way may undo a failure that was shrunk to an
// overlap of 1ns.

import (
	"fmt"

	"driftlock/clock"
	"driftlock/internal/runtimehook"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/scenario"
)

// A sameStart is that experiment on one failing run.
type sameStart struct {
	run    *outcome.Outcome
	passes func(scenario.Scenario) bool // makes a run
}

// advice returns "" unless the failure needs machines that start together.
func (x sameStart) advice() string {
	if !runtimehook.Enabled() || x.run.Kind == outcome.Exited { // in basic simulation, package time ignores the wall clock
		return ""
	}
	ahead, pair := withStartsApart(x.run.Scenario, 1)
	behind, _ := withStartsApart(x.run.Scenario, -1)
	if pair == "" || !x.passes(ahead) || !x.passes(behind) {
		return ""
	}
	return fmt.Sprintf("take IDs and seeds from crypto/rand, and not from the clock: this run needs machines that start in "+
		"the same nanosecond, as %s do. It passes if their wall clocks differ by 1ns", pair)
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
