package aim

import (
	"cmp"
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/internal/model/event"
	"driftlock/internal/model/rules"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

// This file cuts a client off.

// LongestGuess is the longest TTL that is taken for that of a lease. A key that lives longer is more likely a cache entry.
const LongestGuess = 10 * time.Minute

// withCuts returns a scenario with further partitions, if the space allows them.
func (s *Search) withCuts(sc scenario.Scenario, cuts ...network.Cut) (_ scenario.Scenario, ok bool) {
	for _, cut := range cuts {
		sc = s.settings.Lengthen(sc, cut.At+cut.For+sc.Lock.TTL)
	}
	sc, ok = s.admit(sc, func(sc *scenario.Scenario) { sc.Network.Cuts = append(sc.Network.Cuts, cuts...) })
	return sc, ok && s.settings.Allows("partition")
}

// isolation returns the partition in which a client can reach no machine for a while, except some.
func isolation(sc *scenario.Scenario, client int, from, until clock.Duration, spared []string) network.Cut {
	clients, places := sc.Machines()
	others := slices.DeleteFunc(slices.Concat(places[:len(sc.Nodes)], clients), func(name string) bool {
		return name == clients[client] || slices.Contains(spared, name)
	})
	return network.Cut{From: []string{clients[client]}, To: others, At: from, For: until - from}
}

// leastRenewals is how often a client must renew a key so that it counts as a lease. The TTL of any other key says how
// long data is kept, and a longer outage would blame correct code.
const leastRenewals = 3

// noteRenewals remembers the keys that a client keeps renewing in a calm run, each with its first renewal.
func (s *Search) noteRenewals(run *Run) {
	type lease struct {
		client int
		key    string
	}
	counts, first := map[lease]int{}, map[lease]rules.Renewal{}
	for _, r := range run.Notes.Renewals {
		l := lease{r.Client, r.Key}
		counts[l]++
		if counts[l] == 1 {
			first[l] = r
		}
		known := func(other rules.Renewal) bool { return isSimilar(clock.Duration(other.TTL), clock.Duration(r.TTL)) }
		if counts[l] == leastRenewals && r.TTL <= LongestGuess && !slices.ContainsFunc(s.renewed, known) {
			s.renewed = append(s.renewed, first[l])
		}
	}
}

// longestRenewed returns the longest TTL of those keys, or 0.
func (s *Search) longestRenewed() clock.Duration {
	if len(s.renewed) == 0 {
		return 0
	}
	return clock.Duration(slices.MaxFunc(s.renewed, func(a, b rules.Renewal) int { return cmp.Compare(a.TTL, b.TTL) }).TTL)
}

// planOutages cuts a client off for twice the TTL of a scale: as it sends a request, and when it has read the reply. It matters
// what the client is in the middle of.
func (s *Search) planOutages(t *strike) {
	const most = 60 // for each scale
	if !rules.RenewedKeys.In(&t.in) || !event.IsRequest(&t.Call) {
		return
	}
	e := &Entry{Subject: Call, Name: t.about.Name, Call: t.about.Call, Fault: Outage}
	cutFrom := func(from clock.Duration) Reason {
		return s.once(s.withCuts(t.in, isolation(&t.in, t.Client, from, from+2*t.scale.ttl, nil)))
	}
	t.scale.outages++
	s.planWithin(t.scale.outages <= most, e, priority{round: t.scale.round, tier: outages}, func() Reason {
		why := cutFrom(t.at() + 4*latency(&t.in) + 1)
		if why != Done || s.hasFailed() {
			return why
		}
		return cutFrom(t.at())
	})
}
