package space

import (
	"driftlock/clock"
	"driftlock/sim/scenario"
)

// This file adds what it takes to catch code that trusts its lease for too long. The simulator knows the deadline of its own
// lock, but not that of such code. So the bug shows only if the holder fails to renew its lease, and a rival asks as it expires.

// WithRivals returns the space for clients that may run code. It adds partitions, and lets clients start in turn.
func (sp Space) WithRivals() Space {
	sp.rivals = true
	return sp
}

// addsPartitions reports whether the space has partitions even if they are not among its classes. A cut leaves a client a
// majority of the servers, so only a partition makes its renewals fail. A space without cuts is meant to have neither.
func (sp *Space) addsPartitions() bool { return sp.rivals && !sp.calm && sp.hasClass("cut") }

// mayStartInTurn is false for a service under Check, which moves the rivals by itself.
func (d *draft) mayStartInTurn() bool {
	isSearched := d.sp.service && d.shrinker == nil
	return d.sp.rivals && !isSearched
}

// startInTurn starts each client just after the key has expired that the client before it would set at its own start. Code
// that asks only once would otherwise never meet a holder that stays too long. The overlap may last only a few milliseconds,
// so the time follows the clock of a server.
func (d *draft) startInTurn() {
	var rate clock.Rate
	if n := int64(len(d.sc.Nodes)); n > 0 {
		rate = d.sc.Nodes[d.Int("in_turn.node", 0, n-1)].Clock.Rate
	}
	lifetime := keyLifetime(rate, d.ttl)
	clients := d.sc.Clients[:len(d.sc.Clients)-len(d.sc.Hosts())]
	for i := 1; i < len(clients); i++ {
		label := clients[i].Name + ".in_turn"
		late := pick(d, label, 0, d.span(label+".late", 0, d.ttl/turnSlack)) // latencies differ
		start := clients[i-1].Start + lifetime + late
		if hasTimeToWork := start <= faultsEndOf(&d.sc)/2; !hasTimeToWork {
			return
		}
		clients[i].Start = start
	}
}

// turnSlack divides the TTL into the longest time by which a client misses its turn.
const turnSlack = 50

// keyLifetime returns for how long a server with some rate keeps a key, in true time.
func keyLifetime(rate clock.Rate, ttl clock.Duration) clock.Duration {
	return clock.Duration(rate.Reached(int64(ttl + 1e6))) // a server rounds to milliseconds
}

// StartsLate reports whether a client of a rerun starts later than the space of a property would start it, and also later
// than each client of the original scenario, which the test may have edited.
func StartsLate(rerun, original *scenario.Scenario) bool {
	var lastOriginal, usual, inTurn clock.Duration
	for _, c := range original.Clients {
		lastOriginal = max(lastOriginal, c.Start)
	}
	ttl := rerun.Lock.TTL
	if rerun.Service != nil {
		usual = latestStartTTLs * ttl
	}
	lifetime := keyLifetime(clock.Rate{}, ttl)
	for _, n := range rerun.Nodes {
		lifetime = max(lifetime, keyLifetime(n.Clock.Rate, ttl))
	}
	for _, c := range rerun.Clients {
		if drawable := min(max(usual, inTurn), faultsEndOf(rerun)/2); c.Start > max(drawable, lastOriginal) {
			return true
		}
		inTurn = c.Start + lifetime + ttl/turnSlack
	}
	return false
}
