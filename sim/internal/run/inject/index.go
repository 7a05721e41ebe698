package inject

import (
	"cmp"
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
)

// This file finds the aimed faults that a call may trigger, without visiting the others. A scenario with 10,000 faults
// therefore costs about ten times as much as one with 1,000.

// A faultIndex sorts the aimed faults of a run.
type faultIndex struct {
	groups map[callPattern][]*faultGroup // the faults that are injected as a call is sent, sorted by from
	others []*aimedFault                 // all other faults
}

// A callPattern names the calls that a fault waits for. An empty call or key matches any.
type callPattern struct{ client, call, key string }

// A faultGroup has the faults that wait for the same calls from the same time on, so they share one count of those calls.
type faultGroup struct {
	from   clock.Duration
	victim fault.Victim

	byNth   map[int][]int // the positions of its faults in the scenario
	last    int           // the last of them
	matched map[int]int   // by server: how many such calls there have been

	waiting    int   // how many of its faults have not been injected yet, or have Every
	injectedAt int64 // the latest injection. A fault also hits the other calls of that instant
}

func newFaultIndex(faults []aimedFault) (x faultIndex) {
	if len(faults) == 0 {
		return x
	}
	type groupKey struct {
		callPattern
		from   clock.Duration
		victim fault.Victim
	}
	known := map[groupKey]*faultGroup{}
	x.groups = map[callPattern][]*faultGroup{}
	for i := range faults {
		a := &faults[i]
		if !a.kind.HitsAsSent() {
			x.others = append(x.others, a)
			continue
		}
		key := groupKey{callPattern{a.On, a.Call, a.Key}, a.From, a.kind.Victim}
		g := known[key]
		if g == nil {
			g = &faultGroup{from: a.From, victim: a.kind.Victim, byNth: map[int][]int{}, matched: map[int]int{}}
			known[key] = g
			x.groups[key.callPattern] = append(x.groups[key.callPattern], g)
		}
		g.byNth[a.Nth] = append(g.byNth[a.Nth], i)
		g.last = i
		g.waiting++
		a.group = g
	}
	for _, groups := range x.groups { // Deterministic: each list is sorted on its own.
		slices.SortFunc(groups, func(a, b *faultGroup) int { return cmp.Compare(a.from, b.from) })
	}
	return x
}

// active returns the groups of a pattern that wait for a call now. It drops those whose faults have all been injected.
func (x *faultIndex) active(pattern callPattern, now int64) []*faultGroup {
	groups, begun := x.groups[pattern], 0
	for begun < len(groups) && int64(groups[begun].from) <= now {
		begun++
	}
	live := slices.DeleteFunc(groups[:begun], func(g *faultGroup) bool { return g.waiting == 0 && g.injectedAt < now })
	if dropped := begun - len(live); dropped > 0 {
		copy(groups[dropped:], live) // so the later groups need not move
		x.groups[pattern] = groups[dropped:]
		return groups[dropped:begun]
	}
	return live
}
