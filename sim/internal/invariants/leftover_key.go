package invariants

import (
	"slices"
	"sync"
	"time"

	"driftlock/internal/lock/transport"
	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/scenario"
)

// This file checks the invariant leftover-key: after a release or a failed attempt, no reachable server keeps the key.
// Such a key is safe, but it keeps everyone else out until it expires.
//
// The difficulty is to say how soon the key must be gone. Say that Release returns at 5s, the node timeout is 50ms, and
// no message takes over 10ms. The lock sends a release only after the answer to its acquire, so the key must be gone at
// 5s + 50ms + 2×10ms. If a fault gets in the way before that deadline, the lock must retry, and the deadline moves.
//
// All int64 values here are nanoseconds of true time, and scenario.Never stands for "no limit".

// leftoverKey reports each key that has stayed on a server beyond the deadline for its deletion.
func leftoverKey(c *Checker) {
	delays := sync.OnceValues(func() (int64, int64) { // costly, and most runs have no key that comes near its deadline
		_, longest := nodeTimeouts(c.sc, c.TTLs)
		return c.delays(longest)
	})
	isLoss := func(e *history.Event) bool { return event.NeverArrives(e) || e.Kind == history.GaveUp }
	losses := sync.OnceValue(func() traffic { return trafficWhere(c.h, isLoss) })
	late := sync.OnceValue(func() traffic { return lateAnswers(c) })
	for i := range c.KeyLifetimes {
		key := &c.KeyLifetimes[i]
		for a := range c.attempts.responsibleFor(key) {
			if key.To-a.finishedAt <= int64(c.sc.Lock.NodeTimeoutFor(0)) {
				continue // no deadline is earlier than this
			}
			u := cleanup{checker: c, attempt: a, key: key, losses: losses, lateAnswers: late}
			u.nodeTimeout, u.maxDelay = delays()
			u.check()
		}
	}
}

// A cleanup is the duty of one attempt to delete its key from one server.
type cleanup struct {
	checker *Checker
	attempt *attempt
	key     *KeyLifetime // the server has the key from key.From until key.To

	nodeTimeout int64 // how long the node timeout takes on the slowest client clock
	maxDelay    int64 // the longest time that one message can take

	losses, lateAnswers func() traffic // of the whole run
}

// check reports a violation if the key has outlived its deadline, and nothing excuses that.
func (u cleanup) check() {
	c, a, key := u.checker, u.attempt, u.key
	deadline := u.deadline()
	if !u.isOverdueAt(deadline) {
		return
	}
	if c.isExcused(scenario.LeftoverKey, suspect{client: a.Client, from: a.At, until: key.To, key: key}) {
		return
	}
	overdue := key.To - deadline
	v := Violation{Invariant: scenario.LeftoverKey, At: deadline, Key: key.Key, Margin: time.Duration(-overdue)}
	c.report(v, overdue, "%s was done with %q at %v. %s should have deleted its key by %v, but kept it until %v",
		c.client(a.Event), key.Key, a.finishedAt, u.serverName(), deadline, key.To)
}

// isOverdueAt reports whether the run reaches a deadline, and the server still has the key then.
func (u cleanup) isOverdueAt(deadline int64) bool {
	return deadline < u.key.To && deadline <= u.checker.sc.Last()
}

// deadline returns when the server must have deleted the key, or scenario.Never if the client is not to blame for the key.
func (u cleanup) deadline() int64 {
	if arith.IsEndless(max(u.nodeTimeout, u.maxDelay)) {
		return scenario.Never
	}
	deadline := u.attempt.finishedAt + max(u.nodeTimeout, u.maxDelay) + 2*u.maxDelay
	isExit := func(e *history.Event) bool { return event.IsExit(e) && e.Client == u.attempt.Client }
	if slices.ContainsFunc(u.checker.lives, isExit) {
		// A program that has exited can't retry. It is to blame only if this server has always answered it in time.
		if u.findOutage(0, deadline) >= 0 || u.firstOf(u.lateAnswers(), 0, deadline) >= 0 {
			return scenario.Never
		}
		return deadline
	}

	// Each outage before the deadline allows one more retry.
	since := u.attempt.At
	for u.isOverdueAt(deadline) {
		outageEnds := u.findOutage(since, deadline)
		if outageEnds < 0 {
			break
		}
		since = outageEnds + 1
		deadline = max(deadline, u.retryArrival(outageEnds))
	}
	return deadline
}

// retryArrival returns by when a new release reaches the server after an outage. It returns scenario.Never if the lock has
// stopped retrying by then, which it does once the key should have expired by itself.
func (u cleanup) retryArrival(outageEnds int64) int64 {
	c := u.checker
	clientClock := c.clock(int(u.attempt.Client))

	// In the worst case, the connection first times out, and the lock then backs off for as long as it ever does.
	wait := clientClock.LongestWait(outageEnds, int64(c.sc.Lock.GiveUp)+int64(transport.LongestPause))
	if arith.IsEndless(max(outageEnds, wait)) {
		return scenario.Never
	}
	arrival := outageEnds + wait + 3*u.maxDelay

	if len(c.TTLs) > 0 {
		released := u.attempt.releaseBeganAt
		expires := clientClock.Reach(released, clientClock.At(released)+int64(slices.Min(c.TTLs)))
		if arrival >= expires {
			return scenario.Never
		}
	}
	return arrival
}

// findOutage looks for something that kept the client from reaching the server between two instants. It returns when that
// ended, or -1 if there was nothing.
func (u cleanup) findOutage(from, until int64) int64 {
	c := u.checker

	// The server or the client was paused or down.
	serverBack := overlap(c.nodes[u.key.Node].Away, from, until)
	clientBack := overlap(c.clients[u.attempt.Client].Away, from, until)
	if end := max(serverBack, clientBack); end >= 0 {
		return end
	}

	// The server refused writes, for example because it was out of memory.
	for _, f := range c.sc.Faults {
		refuses := f.On == u.serverName() && fault.Of(f.Kind).Has(fault.Refuses)
		if refuses && int64(f.At) <= until && from < f.End() {
			return f.End()
		}
	}

	// A message was lost, or the connection timed out.
	return u.firstOf(u.losses(), from, until)
}

func (u cleanup) serverName() string { return u.checker.sc.Nodes[u.key.Node].Name }

// firstOf returns the first time in some traffic between the client and the server, from one instant up to and including
// another. It returns -1 if there is none.
func (u cleanup) firstOf(t traffic, from, until int64) int64 {
	times := t[event.Message{Client: u.attempt.Client, Server: int16(u.key.Node)}]
	if i, _ := slices.BinarySearch(times, from); i < len(times) && times[i] <= until {
		return times[i]
	}
	return -1
}

// A traffic has the times of some sort of events, in order, for each client and server.
type traffic map[event.Message][]int64 // the numbers of the messages are 0

func trafficWhere(h *history.History, is func(*history.Event) bool) traffic {
	t := traffic{}
	for i := range h.All {
		if e := &h.All[i]; is(e) {
			route := event.Message{Client: e.Client, Server: e.Node}
			t[route] = append(t[route], e.At)
		}
	}
	return t
}

// lateAnswers returns the answers that took longer than the node timeout. A client may exit without waiting for those.
func lateAnswers(c *Checker) traffic {
	shortestTimeout, _ := nodeTimeouts(c.sc, c.TTLs)
	return trafficWhere(c.h, func(answer *history.Event) bool {
		if answer.Kind != history.Answered {
			return false
		}
		sent := c.request(history.Sent, answer)
		return sent != nil && c.clock(int(sent.Client)).At(event.Arrival(answer))-sent.Local >= shortestTimeout
	})
}
