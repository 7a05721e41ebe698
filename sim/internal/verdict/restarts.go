package verdict

// When is a restart without data no excuse for two holders? When the lock promises to wait it out: see package
// redlock/internal/restart. That protects against the rivals that the run has, and not against every possible one. So a
// run without two holders keeps the excuse, for example for a lock that was trusted after a server had forgotten it.

import (
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/internal/lock/defaults"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/run/event"
	"driftlock/sim/internal/run/history"
	"driftlock/sim/internal/run/machine"
	"driftlock/sim/scenario"
)

// breaksRestartGuarantee reports whether two have held a lock, although the locks of all holders had used the servers
// before they crashed, and all had the same TTL of at most a minute.
func (c *Checker) breaksRestartGuarantee() bool {
	tokens := c.h.Tokens()
	isUnguarded := func(l Lease) bool { return !tokens.Guarded[l.Owner] }
	isOfTwoLocks := func(v Violation) bool {
		return v.Invariant == scenario.TwoHolders && v.Lease != nil && !isUnguarded(*v.Lease)
	}
	if !slices.ContainsFunc(c.Violations, isOfTwoLocks) || slices.ContainsFunc(c.Leases, isUnguarded) {
		return false
	}
	ttls := c.leaseTTLs()
	hasOneShortTTL := len(ttls) == 1 && ttls[0] <= defaults.LongestRestartWait
	return hasOneShortTTL && len(tokens.Clocks) == 0
}

// leaseTTLs returns the different TTLs with which locks were got or extended.
func (c *Checker) leaseTTLs() (ttls []time.Duration) {
	for i := range c.h.All {
		e := &c.h.All[i]
		isGrant := e.Kind == history.Granted || e.Kind == history.Extended
		if isGrant && !slices.Contains(ttls, event.TTL(e)) {
			ttls = append(ttls, event.TTL(e))
		}
	}
	return ttls
}

// canTimeRestartWait reports whether a TTL on the clock of any client outlasts the trust of any other. A rival counts the
// wait on its own clock, which so takes the place of the server's. Until it first asks, the uptime counts, in true time.
func (a *assumptionChecker) canTimeRestartWait() bool {
	for i, c := range a.Clients {
		jumpsAhead := func(f scenario.Fault) bool { return f.On == c.Name && f.Kind == fault.Step && f.By > 0 }
		if machine.ClockOf(a.Scenario, i) == scenario.Wall && slices.ContainsFunc(a.Faults, jumpsAhead) {
			return false
		}
	}
	var trueTime clock.Rate
	slowest := slices.MinFunc(a.rates, clock.Rate.Cmp)
	fastest := slices.MaxFunc(append(slices.Clip(a.rates), trueTime), clock.Rate.Cmp)
	return !slices.ContainsFunc(a.ttls, func(ttl time.Duration) bool {
		trust := int64(a.Lock.Trust(clock.Duration(ttl)))
		return fastest.Reached(int64(ttl)) < slowest.Reached(trust+a.bends)
	})
}

// restartWait returns how long a lock may not count a server after the last restart in a scenario, on its own clock.
func restartWait(sc *scenario.Scenario, m *machines, ttls []time.Duration) int64 {
	const rounding = 2 * time.Second // of the uptime
	for i, n := range sc.Nodes {
		if n.TellsStart && len(m.nodes[i].Down) > 0 {
			return int64(min(slices.Max(ttls), defaults.LongestRestartWait) + rounding)
		}
	}
	return 0
}
