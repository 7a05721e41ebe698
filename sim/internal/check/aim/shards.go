package aim

import (
	"fmt"

	"driftlock/sim/internal/check/searchplan"
	"driftlock/sim/internal/outcome/target"
)

// This file splits a search. Each shard makes the calm runs, and plans the same entries from them. It keeps its share of
// those, and all that follows from its own.

// A dealer hands the entries out in turn, like cards.
type dealer struct {
	isDealing bool
	dealt     map[priority]uint64
	hash      uint64
}

// inEachShard calls a function that plans the same entries in all shards.
func (s *Strategy) inEachShard(plan func()) {
	s.dealer.isDealing = true
	plan()
	s.dealer.isDealing = false
	if s.lab.Status() == target.Searching {
		s.Plans = append(s.Plans, s.dealer.hash)
	}
}

// deal reports whether an entry belongs to this shard. Those of one priority cost about the same, so each is dealt apart.
func (s *Strategy) deal(e *searchplan.Entry, p priority) bool {
	d := &s.dealer
	if !d.isDealing {
		return true
	}
	if e.Subject == searchplan.Place { // each shard has surveyed them after other runs, so a cache of the code may have hidden some
		return s.Shard.Of == 0 || target.Hash(e.Name)%s.Shard.Of == s.Shard.Index-1
	}
	turn := d.dealt[p] + uint64(p.tier) + uint64(p.rank)
	d.dealt[p]++
	d.hash = target.Hash(fmt.Sprint(d.hash, e.Subject, e.Name, e.Fault, p))
	return s.Shard.Of == 0 || turn%s.Shard.Of == s.Shard.Index-1
}

// add adds an entry that needs no job. If all shards plan it, only the first keeps it.
func (s *Strategy) add(e *searchplan.Entry) *searchplan.Entry {
	if s.dealer.isDealing && s.Shard.Index > 1 {
		return e
	}
	return s.Ledger.Add(e)
}
