package judge

import (
	"cmp"
	"slices"

	"driftlock/clock"
	"driftlock/internal/model/event"
	"driftlock/internal/model/rules"
	"driftlock/sim/history"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

// outage returns a scenario in which a client can reach no machine for a while, except some, if the space allows that.
func (a *aimer) outage(sc scenario.Scenario, client int, from, until clock.Duration, spared []string) (_ scenario.Scenario, ok bool) {
	clients, places := sc.Machines()
	others := slices.DeleteFunc(slices.Concat(places[:len(sc.Nodes)], clients), func(name string) bool {
		return name == clients[client] || slices.Contains(spared, name)
	})
	cut := network.Cut{From: []string{clients[client]}, To: others, At: from, For: until - from}
	sc, ok = a.admit(a.settings.Lengthen(sc, until+sc.Lock.TTL), func(sc *scenario.Scenario) {
		sc.Network.Cuts = append(sc.Network.Cuts, cut)
	})
	return sc, ok && a.settings.Allows("partition")
}

// leastRenewals is how often a client must renew a key so that it counts as a lease. The TTL of any other key says how
// long data is kept, and a longer outage would blame correct code.
const leastRenewals = 3

// noteRenewals remembers the keys that a client keeps renewing in a calm run, each with its first renewal.
func (a *aimer) noteRenewals(o *Outcome) {
	type lease struct {
		client int
		key    string
	}
	counts, first := map[lease]int{}, map[lease]rules.Renewal{}
	for _, r := range o.notes.Renewals {
		l := lease{r.Client, r.Key}
		if counts[l]++; counts[l] == 1 {
			first[l] = r
		}
		known := func(other rules.Renewal) bool { return keyFamily(other.Key) == keyFamily(r.Key) }
		if counts[l] == leastRenewals && r.TTL <= longestGuess && !slices.ContainsFunc(a.renewed, known) {
			a.renewed = append(a.renewed, first[l])
		}
	}
}

func (a *aimer) longestRenewed() (_ rules.Renewal, ok bool) {
	if len(a.renewed) == 0 {
		return rules.Renewal{}, false
	}
	return slices.MaxFunc(a.renewed, func(a, b rules.Renewal) int { return cmp.Compare(a.TTL, b.TTL) }), true
}

// outlastRenewedKeys cuts a client off for twice the longest TTL of a key that it keeps renewing: after each of its
// distinct requests, because it matters what it is in the middle of.
func (a *aimer) outlastRenewedKeys() {
	const most = 12
	renewed, ok := a.longestRenewed()
	if !ok || a.settings.HasTTL {
		return
	}
	tried := 0
	for _, t := range a.queue {
		lasts, c := 2*clock.Duration(renewed.TTL), &t.call
		isNew := t.in.Seed == a.queue[0].in.Seed && t.depth == 0 && lasts > pauseTTLs*t.in.Lock.TTL
		if !isNew || !event.IsRequest(c) || c.Result != history.Succeeded || tried == most || a.failed != nil {
			continue
		}
		tried++
		from := clock.Duration(c.At) + 4*max(t.in.Network.Reply.Delay.Min, t.in.Network.Reply.Delay.Max) + 1
		a.run(a.outage(t.in, c.Client, from, from+lasts, nil))
	}
}
