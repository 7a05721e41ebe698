package advise

// This file finds the replicas that must start after another for a failure, as in a deployment. Say each replica empties a
// shared queue when it starts. That is harmless if all start together, and needs no fault otherwise. So the report says:
//
//	Start: c2 starts 5.6s after c1. If they start together, the run does not have this failure
//
// The experiment moves the start of one replica after another to that of the first, and keeps each move that the
// failure survives.

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"driftlock/clock"
	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/findcause"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/scenario"
)

// onlyLateStart is the cause of a failure that needs a late start and no fault. It is a part of what CauseOf returns
// for such a failure, so that simtest.Accept matches whatever a user quotes from it.
const onlyLateStart = "the bug is in the clients' code"

// A startExperiment repeats a failing run with earlier starts.
type startExperiment struct {
	run    *outcome.Outcome
	try    outcome.Try
	isSame outcome.Sameness
}

// addTo adds the late starts that the failure needs to its explanation.
func (x startExperiment) addTo(why *findcause.Explanation) {
	if violatesLease(x.run) && len(why.Causes) > 0 {
		return // a fault has broken a lease, and that violation already says when the rival came
	}
	late := x.neededLateStarts()
	if len(late) == 0 {
		return
	}
	why.LateStart = strings.Join(late, ", and ") + ". If they start together, the run does not have this failure"
	if len(why.Causes) == 0 {
		why.Causes = []string{onlyLateStart}
	}
}

// neededLateStarts returns a text for each replica that must start late. It returns nil if a run is interrupted.
func (x startExperiment) neededLateStarts() (texts []string) {
	sc := x.run.Scenario
	replicas := slices.DeleteFunc(slices.Clone(sc.Clients), func(c scenario.Client) bool { return c.Host })
	if len(replicas) < 2 {
		return nil
	}
	first := slices.MinFunc(replicas, func(a, b scenario.Client) int { return cmp.Compare(a.Start, b.Start) })
	for _, c := range replicas {
		delay := c.Start - first.Start
		earlier := startedEarlier(sc, c.Name, delay)
		if delay == 0 || earlier.Check() != nil {
			continue
		}
		switch again := x.try(earlier); {
		case again.Kind == outcome.Interrupted:
			return nil
		case x.isSame(x.run, again):
			sc = earlier
		default:
			texts = append(texts, fmt.Sprintf("%s starts %s after %s", c.Name, arith.Span(delay), first.Name))
		}
	}
	return texts
}

// startedEarlier returns a scenario in which a client starts earlier. Its faults move with it, or they would miss their
// calls.
func startedEarlier(sc scenario.Scenario, client string, by clock.Duration) scenario.Scenario {
	sc = sc.Clone()
	move := func(machine string, at *clock.Duration) {
		if machine == client {
			*at = max(0, *at-by)
		}
	}
	for i := range sc.Clients {
		move(sc.Clients[i].Name, &sc.Clients[i].Start)
	}
	for i := range sc.Aimed {
		move(sc.Aimed[i].On, &sc.Aimed[i].From)
	}
	for i := range sc.Faults {
		move(sc.Faults[i].On, &sc.Faults[i].At)
	}
	return sc
}
