package verdict

import (
	"iter"
	"slices"

	"driftlock/sim/internal/run/event"
	"driftlock/sim/scenario"
)

// This file finds the keys that back a lease. If c1 has acquired with the value "x" on A and B, those are the blocks of "x".
// The lease keeps rivals out for as long as enough of them last.

// Keepers names the nodes that have the key of an owner at an instant, such as "A and B". The blocks must include all of that owner.
func Keepers(sc *scenario.Scenario, blocks iter.Seq[*Block], owner, key string, at int64) string {
	var nodes, former []string
	for b := range blocks {
		switch name := sc.Nodes[b.Node].Name; {
		case b.Owner != owner || !b.isOf(key) || at < b.From:
		case at < b.To:
			nodes = append(nodes, name)
		case b.Ends != Freed:
			former = append(former, name)
		}
	}
	names := func(list []string) string { return scenario.Names(slices.Compact(slices.Sorted(slices.Values(list)))) }
	former = slices.DeleteFunc(former, func(name string) bool { return slices.Contains(nodes, name) })
	if len(former) == 0 || 2*len(nodes) > len(sc.Nodes) {
		return names(nodes)
	}
	return names(slices.Concat(nodes, former)) + " (" + names(former) + " had lost the key by then)"
}

// keepsOut returns how many nodes have the key of a lease at an instant, and when the first of them ceases to.
func (c *Checker) keepsOut(l *Lease, at int64) (nodes int, until int64) {
	until = scenario.Never
	c.visitKeys(l, func(b *Block) {
		if b.From <= at && at < b.To {
			nodes++
			until = min(until, b.To)
		}
	})
	return nodes, until
}

// visitKeys calls visit for each key or promise that has backed a lease at some time.
func (c *Checker) visitKeys(l *Lease, visit func(*Block)) {
	visitIfOwn := func(b *Block) {
		if b.isOf(l.Key) {
			visit(b)
		}
	}
	if l.promised {
		for b := range c.promisesFor(l) {
			visitIfOwn(b)
		}
		return
	}
	for b := range c.keyLog.ofOwner(l.grant.Owner) {
		visitIfOwn(b)
	}
	if !event.IsPlaceholder(l.Owner) {
		return
	}
	// A lock in a hash has no owner value, and each node numbers its own placeholders. So the lease also has the keys that
	// its process has made under other numbers.
	for b := range c.keyLog.ofKey(l.grant.Key) {
		if b.set.Owner != l.grant.Owner && c.keyLog.makerOf(b) == event.ProcessOf(&l.grant) {
			visitIfOwn(b)
		}
	}
}
