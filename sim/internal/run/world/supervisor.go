package world

import (
	"fmt"
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/run/cluster"
	"driftlock/sim/internal/run/history"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/internal/run/simerr"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

// This file is the supervisor of programs that end by themselves: it starts them again, with backoff.

const (
	firstBackoff   = clock.Duration(time.Second)
	longestBackoff = clock.Duration(5 * time.Minute)
	healthyAfter   = int64(time.Minute) // a program that has run for so long gets the first backoff again

	maxPrograms = 254 // the queue has 8 bits for them, and the checks need one
)

// Quit ends a program that has exited, or that a signal has ended. It is for a Driver.
func (w *World) Quit(c *cluster.Client, exit Exit) {
	if c.Dead || w.History.Closed {
		c.Stop()
		return
	}
	program := &w.programs.bySlot[c.Slot]
	switch wasAsked := program.stopping || w.ending.over.Load(); {
	case wasAsked: // a shutdown has its own plan for the restart, and nothing starts after the end of the run
	case exit.Failed && isFaultless(&w.Scenario): // no fault can have caused the failure, so it is a bug
		w.Failed(c, nil, simerr.Exit(exit.How), exit.Stack)
		return
	case w.plannedPrograms()+w.programs.supervised >= maxPrograms:
		w.abort(fmt.Errorf("%w: programs have exited and were started again %d times; give the space a shorter Length",
			ErrTooLong, w.programs.supervised))
		return
	default:
		w.programs.supervised++
		if exit.Failed {
			w.rules.Notes.AddExit(c.ID, exit.How)
		}
		program.restart = w.backoff(c.ID, program.began)
	}
	w.exit(c, history.Event{Kind: history.Ended, Value: 1, Note: w.History.Number("its program " + exit.How)})
}

// plannedPrograms returns how many the scenario itself may start.
func (w *World) plannedPrograms() int {
	const mostRestarts = 128 // that a scenario may have
	return len(w.Scenario.Clients) + min(len(w.Scenario.Faults)+len(w.Scenario.Aimed), mostRestarts)
}

// backoff returns after how long a client starts again, whose last program began at some true time.
func (w *World) backoff(id int, began int64) clock.Duration {
	next := min(max(2*w.programs.backoffs[id], firstBackoff), longestBackoff)

	// A backoff that has grown during the faults must not hold up the recovery. So it starts afresh when the recovery
	// period begins, and an earlier one ends there.
	recovery := rules.CalmFrom(&w.Scenario)
	ranIntoRecovery := began <= recovery && recovery <= w.Now
	wasHealthy := w.Now-began >= healthyAfter
	if wasHealthy || ranIntoRecovery {
		next = firstBackoff
	}
	w.programs.backoffs[id] = next
	if w.Now < recovery {
		return min(next, clock.Duration(recovery-w.Now))
	}
	return next
}

// isFaultless reports whether a program has no excuse to exit: all machines start together with clocks that agree, and
// nothing happens to them or to their messages.
func isFaultless(sc *scenario.Scenario) bool {
	n := &sc.Network
	if len(sc.Faults)+len(sc.Aimed)+len(n.Cuts)+len(n.Rules)+len(n.Paths) > 0 {
		return false
	}
	fast := max(clock.Duration(50*time.Millisecond), sc.Lock.TTL/10_000)
	if !deliversWithin(n.Request, fast) || !deliversWithin(n.Reply, fast) {
		return false
	}
	isLateOrOffset := func(c scenario.Client) bool { return c.Start > 0 || c.Clock.Offset != 0 }
	isOffset := func(n scenario.Node) bool { return n.Clock.Offset != 0 }
	return !slices.ContainsFunc(sc.Clients, isLateOrOffset) && !slices.ContainsFunc(sc.Nodes, isOffset)
}

// deliversWithin reports whether a path delivers every message within some time.
func deliversWithin(p network.Path, limit clock.Duration) bool {
	if p.LossPPM+p.SlowPPM != 0 {
		return false
	}
	isBounded := p.Delay.Max > 0 || p.Delay.Law == "" || p.Delay.Law == network.Constant
	return isBounded && max(p.Delay.Min, p.Delay.Max) <= limit
}
