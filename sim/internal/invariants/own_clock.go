package invariants

import (
	"cmp"
	"fmt"
	"time"

	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/run/rules"
)

// What follows from a redlock that has a clock of its own.

// A clockLag says how far a foreign clock, whose speed the simulator cannot know, has fallen behind its machine's clock
// during a lease. Both fields are nanoseconds of true time.
type clockLag struct {
	// overdue is for how long the token was seen to be valid after the deadline that the history assumes.
	overdue int64

	// inRequest is the most that the clock can have lost while the lock waited for the servers. Such a loss makes the
	// assumed deadline itself too late. It is 0 unless the clock is known to lag.
	inRequest int64
}

// deadlineOf returns the true time at which the token of a grant or an extension ends. On a foreign clock, that may be
// later than the event says. The last parameter is what is known about the lease's owner value.
func deadlineOf(in *input, l *Lease, grant *history.Event, of *owner) int64 {
	stated := in.clock(int(grant.Client)).Reach(l.Granted, event.Deadline(grant))
	notes := in.h.Tokens()
	if !notes.Clocks[l.Owner].IsForeign {
		return stated
	}
	seen := notes.ValidUntil[history.TokenHolder{Owner: l.Owner, Client: int(grant.Client)}]
	l.lag.overdue = max(0, seen-stated)

	if request := of.request; request != nil {
		outlastsTTL := event.Deadline(grant)-request.Local > int64(event.TTL(grant))
		if l.lag.overdue > 0 || outlastsTTL {
			l.lag.inRequest = grant.At - request.At
		}
	}
	of.request = nil // the requests of the next extension may not be in the history
	return stated + l.lag.overdue
}

// noteOwnClocks notes the leases whose lock has a clock of its own.
func noteOwnClocks(c *Checker) {
	clocks := c.h.Tokens().Clocks
	for i := range c.leases.reported {
		l := &c.leases.reported[i]
		own, hasOwn := clocks[l.Owner]
		if !hasOwn {
			continue
		}
		if own.IsUnchecked {
			c.unchecked.ForeignClockKey = cmp.Or(c.unchecked.ForeignClockKey, l.Key)
		}
		c.ownClocks.Drift = c.ownClocks.Drift || own.Stretch != 0
		if l.Margin() < 0 && c.ownClocks.Overrun.Client == "" {
			c.ownClocks.Overrun = event.Overrun{
				Client: l.Client, Clock: own, IsDueToClock: l.isDueToSlowClock(c.h), Overdue: time.Duration(l.lag.overdue),
			}
		}
	}
}

// isDueToSlowClock reports whether a lease has outlasted its keys by no more than a slow clock of its lock has added to
// it. That is a violation, but no bug of the lock.
func (l *Lease) isDueToSlowClock(h *history.History) bool {
	excess := -l.Margin()
	added := h.Tokens().Clocks[l.Owner].Stretch + time.Duration(l.lag.overdue+l.lag.inRequest)
	return 0 < excess && excess <= added
}

// isOverdueAt reports whether a lease that is trusted at some instant would have ended by then on its machine's clock.
func (l *Lease) isOverdueAt(at int64) bool {
	return l.lag.overdue > 0 && l.Deadline-l.lag.overdue <= at
}

// overdueRemark returns further sentences for a violation that begins at some instant, if it was found only by observing
// the token of a lease. Otherwise it returns "". The violation itself names the way out, because sim.Test prints no report.
func (l *Lease) overdueRemark(at int64) string {
	if !l.isOverdueAt(at) {
		return ""
	}
	return fmt.Sprintf(". The lock's own clock kept the token of %s valid. If the test holds that clock back on purpose, "+
		"pass the option simtest.AllowWarnings(%q)", l.Client, rules.UnjudgedClock)
}
