package verdict

import (
	"cmp"
	"math/bits"
	"slices"
	"strings"

	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/base/lockop"
	"driftlock/sim/internal/run/event"
	"driftlock/sim/internal/run/history"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/scenario"
)

// noRecovery finds what is still wrong at the end of the calm time.
func noRecovery(c *Checker) {
	end := int64(c.sc.Until)
	if !rules.IsService(c.sc) || c.h.End < end {
		return
	}
	unmet := map[history.Text]bool{} // every client may have said the same
	for i := range c.h.All {
		if e := &c.h.All[i]; e.Kind == history.Unmet && !unmet[e.Key] {
			unmet[e.Key] = true
			v := Violation{Invariant: scenario.NoRecovery, At: end, Key: c.h.Text(e.Key), Call: c.callOf(e)}
			c.report(v, end, "%q did not hold after %s without faults: %s",
				v.Key, arith.Span(c.sc.Service.Recovery), strings.TrimSuffix(c.h.Text(e.Note), "."))
		}
	}
	takenForGood(c, end)
	waitsInVain(c, end)
}

// takenForGood finds locks whose keys never expire, and whose holder is gone.
func takenForGood(c *Checker, end int64) {
	stuck := map[history.Text]int{} // on how many servers
	for i := range c.Blocks {
		b := &c.Blocks[i]
		set := c.origin(b)
		lasts := b.when >= lockop.Forever && b.From <= end && end < b.To
		if !lasts {
			continue
		}
		isSetAsLock := set.Client >= 0 && set.Op != lockop.OpChange && c.isLock(set.Key)
		if !isSetAsLock || !c.isGone(set, end) {
			continue
		}
		asked := cmp.Or(bits.OnesCount64(c.keys[set.Key].servers), len(c.nodes))
		stuck[set.Key]++
		if stuck[set.Key] == asked-asked/2 { // no rival can get a majority
			lifetime := "it has no TTL"
			if event.SetsEndlessTTL(set) {
				lifetime = "its TTL is a century or more"
			}
			c.report(Violation{Invariant: scenario.NoRecovery, At: end, Key: b.Key, Call: c.callOf(set)}, set.At,
				"the lock on %q stays taken forever: %s set its key at %v, %s, and that program has ended",
				b.Key, c.client(set), set.At, lifetime)
		}
	}
}

// isGone reports whether the program that sent a request has ended by then, or its workload has returned.
func (c *Checker) isGone(executed *history.Event, by int64) bool {
	since := executed.At
	if sent := c.request(history.Sent, executed); sent != nil {
		since = sent.At
	}
	running := 0
	for i := range c.h.All {
		switch e := &c.h.All[i]; {
		case e.Client != executed.Client || e.At >= by:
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

// waitsInVain finds calls of Acquire that have waited for the second half of the calm time, while their lock was free.
func waitsInVain(c *Checker, end int64) {
	since := end - int64(c.sc.Service.Recovery)/2
	var waiting []*history.Event
	for i := 0; i < len(c.h.All) && c.h.All[i].At < end; i++ {
		switch e := &c.h.All[i]; {
		case e.Kind == history.Wanted && e.At <= since:
			waiting = append(waiting, e)
		case e.Kind == history.Granted, e.Kind == history.Refused, e.Kind == history.Extended:
			returns := func(w *history.Event) bool { return event.ProcessOf(w) == event.ProcessOf(e) && w.Key == e.Key }
			waiting = slices.DeleteFunc(waiting, returns)
		case c.exits(e):
			waiting = slices.DeleteFunc(waiting, func(w *history.Event) bool { return w.Client == e.Client })
		}
	}
	for _, w := range waiting {
		key := c.h.Text(w.Key)
		held := slices.ContainsFunc(c.Leases, func(l Lease) bool { return l.Key == key && l.TrustEnds > since })
		taken := slices.ContainsFunc(c.Blocks, func(b Block) bool { return b.Key == key && b.From < since && since < b.To })
		if !held && !taken && !c.mayWaitOutRestart(int(w.Client), since) {
			c.report(Violation{Invariant: scenario.NoRecovery, At: end, Key: key}, end,
				"%s has waited for the lock on %q since %v, although it has been free since %v or longer",
				c.client(w), key, w.At, since)
		}
	}
}
