package invariants

import (
	"cmp"
	"math/bits"
	"slices"
	"strings"

	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/base/lockop"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/scenario"
)

// This file checks the invariant no-recovery. A service's run ends with a period without faults, say from 60s to 90s. At its
// end, three things must hold:
//
//   - Each condition of p.Eventually is true.
//   - No lock stays taken forever, as when c1 crashed at 12s between its SETNX and its EXPIRE.
//   - No Acquire has waited since 75s, the middle of the period, while its lock was free.

// A recovery is the period without faults at the end of a run.
type recovery struct {
	checker     *Checker
	middle, end int64 // in true time
}

func noRecovery(c *Checker) {
	end := int64(c.sc.Until)
	if !rules.IsService(c.sc) || c.h.End < end {
		return
	}
	r := recovery{checker: c, middle: end - int64(c.sc.Service.Recovery)/2, end: end}
	r.checkConditions()
	r.checkEndlessLocks()
	r.checkWaiters()
}

func (r recovery) checkConditions() {
	c := r.checker
	isReported := map[history.Text]bool{} // every client may have the same condition
	for i := range c.h.All {
		if e := &c.h.All[i]; e.Kind == history.Unmet && !isReported[e.Key] {
			isReported[e.Key] = true
			v := Violation{Invariant: scenario.NoRecovery, At: r.end, Key: c.h.Text(e.Key), Call: c.callOf(e)}
			c.report(v, r.end, "%q did not hold after %s without faults: %s",
				v.Key, arith.Span(c.sc.Service.Recovery), strings.TrimSuffix(c.h.Text(e.Note), "."))
		}
	}
}

// checkEndlessLocks reports each lock whose abandoned keys are on so many servers that no rival can get a majority.
func (r recovery) checkEndlessLocks() {
	c := r.checker
	abandoned := map[history.Text]int{} // by key: on how many servers
	for i := range c.KeyLifetimes {
		key := &c.KeyLifetimes[i]
		set := c.keyLog.origin(key)
		if !r.isAbandoned(key, set) {
			continue
		}
		abandoned[set.Key]++
		servers := cmp.Or(bits.OnesCount64(c.keys[set.Key].servers), len(c.nodes)) // that the lock uses
		if abandoned[set.Key] != servers-servers/2 {
			continue
		}
		lifetime := "it has no TTL"
		if event.SetsEndlessTTL(set) {
			lifetime = "its TTL is a century or more"
		}
		c.report(Violation{Invariant: scenario.NoRecovery, At: r.end, Key: key.Key, Call: c.callOf(set)}, set.At,
			"the lock on %q stays taken forever: %s set its key at %v, %s, and that program has ended",
			key.Key, c.client(set), set.At, lifetime)
	}
}

// isAbandoned reports whether a key is a lock that never expires, and whose holder is gone. Set is the command that made it.
func (r recovery) isAbandoned(key *KeyLifetime, set *history.Event) bool {
	existsAtEnd := key.From <= r.end && r.end < key.To
	if !existsAtEnd || key.expiryMillis < lockop.Forever {
		return false
	}
	isSetAsLock := set.Client >= 0 && set.Op != lockop.OpChange && r.checker.lockKeys.isLock(set.Key)
	return isSetAsLock && r.isGone(set)
}

// isGone reports whether the program that sent a request has ended by the end of the run, or its workload has returned.
func (r recovery) isGone(executed *history.Event) bool {
	c := r.checker
	since := executed.At
	if sent := c.request(history.Sent, executed); sent != nil {
		since = sent.At
	}
	running := 0 // processes of the client
	for _, e := range c.lives {
		switch {
		case e.Client != executed.Client || e.At >= r.end:
		case c.exits(e):
			if e.At >= since {
				return true
			}
			running = 0 // an earlier program has ended, with all its processes
		case e.Kind == history.Started:
			running++
		case e.Kind == history.Ended:
			running--
		}
	}
	return running <= 0
}

// checkWaiters reports each call of Acquire that has waited for the second half of the period, although nothing kept it out.
func (r recovery) checkWaiters() {
	c := r.checker
	for _, waiter := range r.waiters() {
		key := c.h.Text(waiter.Key)
		isHeld := slices.ContainsFunc(c.Leases, func(l Lease) bool { return l.Key == key && l.TrustEnds > r.middle })
		isTaken := slices.ContainsFunc(c.KeyLifetimes, func(b KeyLifetime) bool { return b.Key == key && b.From < r.middle && r.middle < b.To })
		if isHeld || isTaken || c.mayWaitOutRestart(int(waiter.Client), c.TTLs, r.middle) {
			continue
		}
		c.report(Violation{Invariant: scenario.NoRecovery, At: r.end, Key: key}, r.end,
			"%s has waited for the lock on %q since %v, although it has been free since %v or longer",
			c.client(waiter), key, waiter.At, r.middle)
	}
}

// waiters returns the calls of Acquire that began by the middle of the period, and have not returned at its end.
func (r recovery) waiters() (waiting []*history.Event) {
	events := r.checker.h.All
	for i := 0; i < len(events) && events[i].At < r.end; i++ {
		switch e := &events[i]; {
		case e.Kind == history.Wanted && e.At <= r.middle:
			waiting = append(waiting, e)
		case e.Kind == history.Granted, e.Kind == history.Refused, e.Kind == history.Extended:
			returns := func(w *history.Event) bool { return event.ProcessOf(w) == event.ProcessOf(e) && w.Key == e.Key }
			waiting = slices.DeleteFunc(waiting, returns)
		case r.checker.exits(e):
			waiting = slices.DeleteFunc(waiting, func(w *history.Event) bool { return w.Client == e.Client })
		}
	}
	return waiting
}
