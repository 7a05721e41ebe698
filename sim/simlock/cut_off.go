package simlock

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/network"
	"driftlock/sim/tune/grid"
)

// This file finds a holder that does not stop when it is cut off, such as a watchdog that signals a loss only when a
// renewal has failed. The measurement of the margin cannot describe that: it leaves out the cuts after which a holder
// works on, and its work ends after four TTLs. The trials here decide only what simlock says.

// An overrun is for how long a holder that is cut off trusts its lease after a rival's grant, with exact clocks.
type overrun struct {
	length    time.Duration // 0: the holder stops first
	isEndless bool          // the trial has ended before the holder has stopped, so length is no measurement
}

const adviceForOverrun = "end the lease at a deadline that counts from before its last successful request, " +
	"or set NoticesWithin to accept the overlap"

func (o overrun) String() string {
	const head = "the holder does not stop when it is cut off: "
	if o.isEndless {
		return head + "it still trusts its lease long after another client's grant"
	}
	return fmt.Sprintf("%sin one run it trusts its lease for %v after another client's grant",
		head, o.length.Round(time.Millisecond))
}

// refutes reports whether the figure of a margin would mislead: the overlap is longer, or no allowance can fix it.
func (o overrun) refutes(m grid.Margin, ttl time.Duration) bool {
	if o.length == 0 {
		return false
	}
	return m.Value == nil || o.length >= ttl || o.length > -time.Duration(*m.Value)
}

// findOverrun cuts a holder off before its first renewal, and after it. OnGrant may edit the lease, or be nil.
func (l Lock) findOverrun(t *testing.T, onGrant func(*holding)) (longest overrun) {
	for _, cut := range []percent{oneTTL + promptly, 2*oneTTL + promptly} {
		if o := l.overrunAfter(t, cut, onGrant); o.length > longest.length {
			longest = o
		}
	}
	return longest
}

func (l Lock) overrunAfter(t *testing.T, cut percent, onGrant func(*holding)) overrun {
	end := cut + takeover + percent(l.recoveryTime()/l.duration(1))
	var holderStops, rivalStarts atomic.Int64 // true times
	var isEndless atomic.Bool
	owner := func(c *client) {
		c.onGrant = onGrant
		c.withFreeLock("at first", func(h *holding) {
			isEndless.Store(h.keep(c.until(end)))
			holderStops.Store(int64(c.p.TrueTime()))
		})
	}
	rival := func(c *client) {
		c.at(cut)
		if h, err := c.insist(takeover); err == nil {
			rivalStarts.Store(int64(c.p.TrueTime()))
			h.release()
		}
	}
	e := l.scripted(script{length: end + oneTTL, roles: []role{owner, rival}}).withFaults(func(sc *sim.Scenario) {
		all := append(l.serverNames(), sc.Hosts()...)
		sc.Network.Cuts = []network.Cut{{
			From: []string{"c1"}, To: all, At: l.inScenario(cut), For: l.inScenario(end - cut),
		}}
	})
	l.try(t, e, 0)
	hasExpired := time.Duration(rivalStarts.Load()) > l.duration(cut+promptly) // a grant at once shows another bug
	if !hasExpired {
		return overrun{}
	}
	return overrun{length: time.Duration(max(0, holderStops.Load()-rivalStarts.Load())), isEndless: isEndless.Load()}
}

// overrun makes the trials once for the suite.
func (s *suite) overrun(t *testing.T) overrun {
	if s.knownOverrun == nil {
		s.knownOverrun = new(s.findOverrun(t, nil))
	}
	return *s.knownOverrun
}

// leaseAdvice returns the config.Suite.LeaseAdvice of a property.
func (s *suite) leaseAdvice(t *testing.T, p Property) string {
	measuresMargins := p == Margin || p == LossNoticed || p == Exclusion
	onlyTrustsTTL := p == Exclusion && s.NoticesWithin > 0
	if !measuresMargins || onlyTrustsTTL || isReplay() {
		return ""
	}
	if o := s.overrun(t); o.length > s.NoticesWithin {
		return fmt.Sprintf("%v; %s", o, adviceForOverrun)
	}
	return ""
}
