package invariants

import (
	"fmt"
	"time"

	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/scenario"
)

// starvation finds clients that wait for a free lock although all faults are over, and no client
// gets it within the time that is always enough.
func starvation(c *Checker) {
	live := c.sc.Live
	if live == nil {
		return
	}
	bound, why := int64(live.Within), ""
	if bound == 0 {
		bound, why = LiveBound(c.sc, c.TTLs)
	}
	if why == "" && int64(live.From)+bound >= int64(c.sc.Until) {
		why = fmt.Sprintf("it may take %v, and the run ends before that", time.Duration(bound).Round(time.Second))
	}
	if why != "" {
		c.Warnings = append(c.Warnings, "progress is not checked: "+why)
		return
	}
	for i := range c.h.All {
		if e := &c.h.All[i]; e.Kind == history.Wanted {
			waits(c, e, max(e.At, int64(live.From)), waitsUntil(c, i), bound)
		}
	}
}

// waitsUntil returns when a process no longer waits for the lock that it wanted in an event.
func waitsUntil(c *Checker, wanted int) int64 {
	w := &c.h.All[wanted]
	for i := range c.h.All[wanted:] {
		e := &c.h.All[wanted+i]
		switch {
		case e.Kind == history.Over, e.Client == w.Client && c.exits(e):
			return e.At
		case event.ProcessOf(e) != event.ProcessOf(w):
		case e.Kind == history.Ended, e.Key == w.Key && (e.Kind == history.Granted || e.Kind == history.Extended || e.Kind == history.Refused):
			return e.At
		}
	}
	return scenario.Never
}

// waits checks how long a process waits for a free lock from one instant until another.
func waits(c *Checker, wanted *history.Event, from, until, bound int64) {
	for from < until {
		held, granted := from, until // until when a client has the lock, and when one gets it
		for _, l := range leasesBetween(c.leases.reported, from, until) {
			if l.grant.Key != wanted.Key {
				continue
			}
			if l.Granted > from {
				granted = min(granted, l.Granted)
				break
			}
			held = max(held, l.TrustEnds)
		}
		if held = max(held, c.clients[wanted.Client].Away.Skip(from)); held > from {
			from = held // no client can get it, or the client is paused
			continue
		}
		if late := granted - from - bound; late > 0 {
			key := c.h.Text(wanted.Key)
			c.report(Violation{Invariant: scenario.Starvation, At: from + bound, Key: key, Margin: time.Duration(-late)}, bound,
				"%s waited for the lock on %q from %v on. Nobody held it, and still nobody got it within %v", c.client(wanted), key, from, time.Duration(bound))
			return
		}
		from = granted
	}
}
