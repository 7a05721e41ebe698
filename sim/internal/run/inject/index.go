package inject

import (
	"cmp"
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/run/history"
	"driftlock/sim/internal/run/world"
)

// This file finds the aimed faults that a call may trigger, without visiting the others. A scenario with 10,000 faults
// therefore costs about ten times as much as one with 1,000.

// An aimIndex sorts the aimed faults of a run. It refers to each by its position in the scenario.
type aimIndex struct {
	groups map[callPattern][]*aimGroup // the faults that strike a call as it is sent, sorted by from
	unsent []int                       // all other faults
}

// A callPattern names the calls that a fault waits for. An empty call or key matches any.
type callPattern struct{ client, call, key string }

// An aimGroup has the faults that wait for the same calls from the same time on, so they share one count of those calls.
type aimGroup struct {
	from   clock.Duration
	victim fault.Victim

	byNth  map[int][]int // its faults
	last   int           // the last of them
	passed map[int]int   // by server: how many such calls there have been

	waiting  int   // how many of its faults may still strike for the first time, or have Every
	struckAt int64 // the latest strike. A fault also strikes the other calls of that instant
}

func newAimIndex(aims []aim) (x aimIndex) {
	if len(aims) == 0 {
		return x
	}
	type groupKey struct {
		callPattern
		from   clock.Duration
		victim fault.Victim
	}
	known := map[groupKey]*aimGroup{}
	x.groups = map[callPattern][]*aimGroup{}
	for i := range aims {
		a := &aims[i]
		if !a.kind.StrikesAsSent() {
			x.unsent = append(x.unsent, i)
			continue
		}
		key := groupKey{callPattern{a.On, a.Call, a.Key}, a.From, a.kind.Victim}
		g := known[key]
		if g == nil {
			g = &aimGroup{from: a.From, victim: a.kind.Victim, byNth: map[int][]int{}, passed: map[int]int{}}
			known[key] = g
			x.groups[key.callPattern] = append(x.groups[key.callPattern], g)
		}
		g.byNth[a.Nth] = append(g.byNth[a.Nth], i)
		g.last = i
		g.waiting++
		a.group = g
	}
	for _, groups := range x.groups { // Deterministic: each list is sorted on its own.
		slices.SortFunc(groups, func(a, b *aimGroup) int { return cmp.Compare(a.from, b.from) })
	}
	return x
}

// active returns the groups of a pattern that wait for a call now. It drops those whose faults have all struck.
func (x *aimIndex) active(pattern callPattern, now int64) []*aimGroup {
	groups, begun := x.groups[pattern], 0
	for begun < len(groups) && int64(groups[begun].from) <= now {
		begun++
	}
	live := slices.DeleteFunc(groups[:begun], func(g *aimGroup) bool { return g.waiting == 0 && g.struckAt < now })
	if dropped := begun - len(live); dropped > 0 {
		copy(groups[dropped:], live) // so the later groups need not move
		x.groups[pattern] = groups[dropped:]
		return groups[dropped:begun]
	}
	return live
}

// countCalls counts the calls that a process sends together, once for each group that waits for one of them. It skips
// the groups in counted, and adds the others to it. It returns the faults whose turn has come, in order, but only those
// after some position.
func (s *Striker) countCalls(p *world.Process, server int, calls []history.Call, counted *[]*aimGroup, after int) (due []int) {
	client := p.Client()
	for i := range calls {
		c := &calls[i]
		patterns := []callPattern{{client, c.Name, c.Key}, {client, c.Name, ""}, {client, "", c.Key}, {client, "", ""}}
		if !isAnyRequest(c) {
			patterns = patterns[:2]
		}
		for _, pattern := range patterns {
			for _, g := range s.active(pattern, s.w.Now) {
				if g.last <= after || !hasVictim(c, g.victim) || slices.Contains(*counted, g) {
					continue
				}
				*counted = append(*counted, g)
				g.passed[server]++
				due = slices.Concat(due, g.byNth[0], g.byNth[g.passed[server]])
			}
		}
	}
	slices.Sort(due)
	return slices.DeleteFunc(due, func(i int) bool { return i <= after })
}
