package world

import (
	"fmt"
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/run/cluster"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/internal/run/simerr"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

// This file starts a program again that has ended by itself, as systemd or Kubernetes would. Say that a replica calls log.Fatal
// whenever it can't reach Redis, and that Redis is down from 10s to 16s:
//
//	10s  the program exits, and is started again after 1s
//	11s  it exits again, and the backoff doubles to 2s
//	13s  it exits again, and the backoff doubles to 4s
//	17s  it starts, and keeps running
//
// Such an exit is no failure. But in a scenario without any fault, nothing excuses it, and the run fails.

const (
	// These are of the size that process supervisors use.
	firstBackoff   = clock.Duration(time.Second)
	longestBackoff = clock.Duration(5 * time.Minute)
	healthyAfter   = int64(time.Minute) // a program that has run for so long gets the first backoff again

	maxPrograms = 254 // in one run. The event queue has 8 bits for a program's number, and the checks need one number
)

// A supervisor decides when the programs of one run start again.
type supervisor struct {
	backoffs []clock.Duration // the last of each client
	restarts int              // of all clients
}

func (s *supervisor) reset(clients int) {
	s.backoffs, s.restarts = append(s.backoffs[:0], make([]clock.Duration, clients)...), 0
}

// hasRoom reports whether another program may start, beside those that the scenario's own faults may start.
func (s *supervisor) hasRoom(sc *scenario.Scenario) bool {
	const mostRestarts = 128 // that a scenario may have
	planned := len(sc.Clients) + min(len(sc.Faults)+len(sc.Aimed), mostRestarts)
	return planned+s.restarts < maxPrograms
}

// restart returns after how long a client starts again whose program has run from began until now. Recovery is the time at
// which the scenario's faults are over. All three are true times.
func (s *supervisor) restart(client int, began, now, recovery int64) clock.Duration {
	s.restarts++
	backoff := min(max(2*s.backoffs[client], firstBackoff), longestBackoff)

	// A backoff that has grown during the faults must not hold up the recovery. So it starts afresh when the recovery
	// period begins, and an earlier one ends there.
	ranIntoRecovery := began <= recovery && recovery <= now
	wasHealthy := now-began >= healthyAfter
	if wasHealthy || ranIntoRecovery {
		backoff = firstBackoff
	}
	s.backoffs[client] = backoff
	if now < recovery {
		return min(backoff, clock.Duration(recovery-now))
	}
	return backoff
}

// Quit ends a program that has exited, or that a signal has ended. It is for a Driver.
func (w *World) Quit(c *cluster.Client, exit Exit) {
	if c.Dead || w.History.Closed {
		c.Stop()
		return
	}
	program, supervisor := &w.programs.bySlot[c.Slot], &w.programs.supervisor
	switch wasAsked := program.stopping || w.ending.over.Load(); {
	case wasAsked: // a shutdown has its own plan for the restart, and nothing starts after the end of the run
	case exit.Failed && isFaultless(&w.Scenario): // no fault can have caused the failure, so it is a bug
		w.Failed(c, nil, simerr.Exit(exit.How), exit.Stack)
		return
	case !supervisor.hasRoom(&w.Scenario):
		w.abort(fmt.Errorf("%w: programs have exited and were started again %d times; give the space a shorter Length",
			ErrTooLong, supervisor.restarts))
		return
	default:
		if exit.Failed {
			w.rules.Output.Notes.AddExit(c.ID, exit.How)
		}
		program.restart = supervisor.restart(c.ID, program.began, w.Now, rules.RecoveryFrom(&w.Scenario))
	}
	w.exit(c, history.Event{Kind: history.Ended, Value: 1, Note: w.History.Number("its program " + exit.How)})
}

// isFaultless reports whether a program has no excuse to exit: all machines start together with clocks that agree, and
// nothing happens to them or to their messages.
func isFaultless(sc *scenario.Scenario) bool {
	n := &sc.Network
	if len(sc.Faults)+len(sc.Aimed)+len(n.Cuts)+len(n.Rules)+len(n.Paths) > 0 {
		return false
	}
	// No sensible timeout is as short as this. Spaces scale their delays with the TTL, so the limit does too.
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
