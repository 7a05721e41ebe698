package overrun

import (
	"cmp"
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/base/lockop"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/scenario"
)

// A claim is a key of one client.
type claim struct {
	client int
	key    string
}

// A tenure is a time in which a client has a key on most of the servers that ever have it.
type tenure struct {
	claim
	from, to clock.Duration
	ends     invariants.LifetimeEnd
}

// A change is the moment at which one server gets or loses a client's key.
type change struct {
	claim
	at   clock.Duration
	by   int // 1 or -1
	ends invariants.LifetimeEnd
}

// tenuresOf returns the tenures of a run, in the order in which they begin.
func tenuresOf(o *outcome.Outcome) (tenures []tenure) {
	servers := map[string][]int{}
	for _, b := range o.Verdict.KeyLifetimes {
		if !slices.Contains(servers[b.Key], b.Node) {
			servers[b.Key] = append(servers[b.Key], b.Node)
		}
	}
	copies, open := map[claim]int{}, map[claim]int{}
	for _, c := range changesOf(o) {
		copies[c.claim] += c.by
		hasQuorum := 2*copies[c.claim] > len(servers[c.key])
		switch i, isOpen := open[c.claim]; {
		case hasQuorum && !isOpen:
			open[c.claim] = len(tenures)
			tenures = append(tenures, tenure{claim: c.claim, from: c.at})
		case !hasQuorum && isOpen:
			tenures[i].to, tenures[i].ends = c.at, c.ends
			delete(open, c.claim)
		}
	}
	return tenures
}

// changesOf returns the changes of the keys that clients have set as locks are set, in order. Within one instant the gains come
// first, so that a key which its holder replaces stays one tenure.
func changesOf(o *outcome.Outcome) (changes []change) {
	type value struct{ key, owner string }
	h, setter := o.History, map[value]int{} // the latest, because all clients may use one owner value
	events := h.All
	for _, b := range o.Verdict.KeyLifetimes {
		for ; len(events) > 0 && events[0].At <= b.From; events = events[1:] {
			e := &events[0]
			if _, sets := target.LockTTL(e); sets && e.Op != lockop.OpChange {
				setter[value{h.Text(e.Key), h.Text(e.Owner)}] = int(e.Client)
			}
		}
		if client, ok := setter[value{b.Key, b.Owner}]; ok {
			c := claim{client, b.Key}
			changes = append(changes, change{c, clock.Duration(b.From), 1, b.Ends}, change{c, clock.Duration(b.To), -1, b.Ends})
		}
	}
	slices.SortStableFunc(changes, func(a, b change) int { return cmp.Or(cmp.Compare(a.at, b.at), b.by-a.by) })
	return changes
}

// nextGrants returns when the holder next gets any key, and when it gets this one again. Both may be scenario.Never.
func (t tenure) nextGrants(later []tenure) (anyKey, sameKey clock.Duration) {
	anyKey = scenario.Never
	for _, next := range later {
		if next.client == t.client {
			anyKey = min(anyKey, next.from)
		}
		if next.claim == t.claim {
			return anyKey, next.from
		}
	}
	return anyKey, scenario.Never
}

// earlierHolders returns the clients that have got the key before the end of a tenure.
func (t tenure) earlierHolders(all []tenure) (clients []int) {
	for _, other := range all {
		if other.key == t.key && other.from < t.to && !slices.Contains(clients, other.client) {
			clients = append(clients, other.client)
		}
	}
	return clients
}
