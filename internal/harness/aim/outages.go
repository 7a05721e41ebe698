package aim

import (
	"cmp"
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/internal/harness/ledger"
	"driftlock/internal/harness/target"
	"driftlock/internal/model/event"
	"driftlock/internal/model/rules"
)

// This file cuts a client off.

// LongestGuess is the longest TTL that is taken for that of a lease. A key that lives longer is more likely a cache entry.
const LongestGuess = 10 * time.Minute

// leastRenewals is how often a client must renew a key so that it counts as a lease. The TTL of any other key says how
// long data is kept, and a longer outage would blame correct code.
const leastRenewals = 3

// noteRenewals remembers the keys that a client keeps renewing in a calm run, each with its first renewal.
func (s *Search) noteRenewals(run *target.Run) {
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
func (s *Search) planOutages(t *plannedCall) {
	const most = 60 // for each scale
	if !rules.RenewedKeys.In(&t.Scenario) || !event.IsRequest(&t.Call) {
		return
	}
	e := &ledger.Entry{Subject: ledger.Call, Name: t.about.Name, Call: t.about.Call, Fault: ledger.Outage}
	cutFrom := func(from clock.Duration) ledger.Reason {
		return s.once(s.WithCuts(t.Scenario, target.Isolation(&t.Scenario, t.Client, from, from+2*t.scale.ttl, nil)))
	}
	t.scale.outages++
	s.planWithin(t.scale.outages <= most, e, priority{round: t.scale.round, tier: outages}, func() ledger.Reason {
		why := cutFrom(t.SentAt() + 4*target.Latency(&t.Scenario) + 1)
		if why != ledger.NotSkipped || s.hasFailed() {
			return why
		}
		return cutFrom(t.SentAt())
	})
}
