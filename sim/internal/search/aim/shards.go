package aim

import (
	"fmt"

	shards "driftlock/internal/job"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/outcome/target"
)

// This file splits a search. Each shard makes the fault-free runs, and plans the same entries from them. It keeps its share
// of those, and all that follows from its own.

// A dealer hands the entries out in turn, like cards.
type dealer struct {
	shard     shards.Shard // the zero value is the whole
	isDealing bool
	dealt     map[priority]uint64
	hash      uint64
}

// inEachShard calls a function that plans the same entries in all shards.
func (a *agenda) inEachShard(lab Lab, plan func()) {
	a.dealer.isDealing = true
	plan()
	a.dealer.isDealing = false
	if lab.Status() == target.Searching {
		a.StageHashes = append(a.StageHashes, a.dealer.hash)
	}
}

// deal reports whether an entry belongs to this shard. Those of one priority cost about the same, so each is dealt apart.
func (a *agenda) deal(e *searchplan.Entry, p priority) bool {
	d := &a.dealer
	if !d.isDealing {
		return true
	}
	if e.Subject == searchplan.CallSite { // each shard has surveyed them after other runs, so a cache of the code may have hidden some
		return a.dealer.shard.Of == 0 || target.Hash(e.Name)%a.dealer.shard.Of == a.dealer.shard.Index-1
	}
	turn := d.dealt[p] + uint64(p.tier) + uint64(p.rank)
	d.dealt[p]++
	d.hash = target.Hash(fmt.Sprint(d.hash, e.Subject, e.Name, e.Fault, p))
	return a.dealer.shard.Of == 0 || turn%a.dealer.shard.Of == a.dealer.shard.Index-1
}

// add adds an entry that needs no job. If all shards plan it, only the first keeps it.
func (a *agenda) add(e *searchplan.Entry) *searchplan.Entry {
	if a.dealer.isDealing && a.dealer.shard.Index > 1 {
		return e
	}
	return a.Plan.Add(e)
}
