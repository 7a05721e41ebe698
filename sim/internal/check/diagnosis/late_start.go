package diagnosis

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"driftlock/clock"
	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/explain"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/scenario"
)

// onlyLateStart is the cause of a failure that needs a late start and no fault. It is a part of what CauseOf returns for such a
// failure, so that simtest.Accept matches whatever a user quotes from it.
const onlyLateStart = "the bug is in the clients' code"

// noteLateStart finds the replicas that must start after another for a failure, as in a deployment. It leaves out a lease that a
// fault has broken, because that violation already says when the rival came.
func (d Diagnoser) noteLateStart(o *outcome.Outcome, why *explain.Explanation) {
	if o.Violation != nil && slices.Contains(leaseInvariants, o.Violation.Invariant) && len(why.Causes) > 0 {
		return
	}
	replicas := slices.DeleteFunc(slices.Clone(o.Scenario.Clients), func(c scenario.Client) bool { return c.Host })
	if len(replicas) < 2 {
		return
	}
	first := slices.MinFunc(replicas, func(a, b scenario.Client) int { return cmp.Compare(a.Start, b.Start) })
	var texts []string
	sc := o.Scenario
	for _, c := range replicas {
		earlier := startedEarlier(sc, c.Name, c.Start-first.Start)
		if c.Start == first.Start || earlier.Check() != nil {
			continue
		}
		switch again := d.try(earlier); {
		case again.Kind == outcome.Interrupted:
			return
		case d.isSame(o, again):
			sc = earlier
		default:
			texts = append(texts, fmt.Sprintf("%s starts %s after %s", c.Name, arith.Span(c.Start-first.Start), first.Name))
		}
	}
	if len(texts) == 0 {
		return
	}
	why.LateStart = strings.Join(texts, ", and ") + ". If they start together, the run does not have this failure"
	if len(why.Causes) == 0 {
		why.Causes = []string{onlyLateStart}
	}
}

// startedEarlier returns a scenario in which a client starts earlier. Its faults move with it, or they would miss their calls.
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
