package legacy

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
)

// MergeFindings joins records. Each violation and each shard counts once. If all shards of a search
// are complete, the result is what the search would have written without sharding.
func MergeFindings(all ...*Findings) *Findings {
	merged := new(Findings)
	searches := map[SearchID]shardSet{}
	for _, f := range all {
		merged.Violations = append(merged.Violations, f.Violations...)
		addSums(searches, f.Sums)
	}
	slices.SortStableFunc(merged.Violations, compareViolations)
	merged.Violations = slices.CompactFunc(merged.Violations, func(a, b Violation) bool { return compareViolations(a, b) == 0 })
	for _, search := range slices.SortedFunc(maps.Keys(searches), compareSearches) {
		merged.Sums = append(merged.Sums, searches[search].joined()...)
	}
	return merged
}

// Missing names the shards and searches that are absent or were stopped early.
func (f *Findings) Missing() (missing []string) {
	searches := map[SearchID]shardSet{}
	addSums(searches, f.Sums)
	for _, s := range f.Sums {
		if s.Stopped && s.Seeds > 0 {
			missing = append(missing, fmt.Sprintf("%s: stopped after %d runs", s.name(), s.runs()))
		}
		for i := range s.shards() {
			sibling := Sum{SearchID: s.SearchID, Shard: shardName(i, s.shards())}
			if _, known := searches[s.SearchID][sibling.Shard]; !known {
				searches[s.SearchID][sibling.Shard] = sibling // so that it is named once
				missing = append(missing, sibling.name())
			}
		}
	}
	for _, b := range f.Violations {
		if searches[b.SearchID] == nil {
			searches[b.SearchID] = shardSet{}
			missing = append(missing, "the totals of "+(&Sum{SearchID: b.SearchID}).name())
		}
	}
	return missing
}

// A shardSet has the sums of one search by their shard; "" is the whole search.
type shardSet map[string]Sum

// addSums keeps, of each shard, the sum that got furthest.
func addSums(searches map[SearchID]shardSet, sums []Sum) {
	for _, s := range sums {
		if searches[s.SearchID] == nil {
			searches[s.SearchID] = shardSet{}
		}
		kept, ok := searches[s.SearchID][s.Shard]
		further := cmp.Or(compareBools(kept.Stopped, s.Stopped), cmp.Compare(s.runs(), kept.runs())) > 0
		if !ok || further {
			searches[s.SearchID][s.Shard] = s
		}
	}
}

// joined returns the one sum of a complete search, or else all sums.
func (set shardSet) joined() []Sum {
	sums := slices.SortedFunc(maps.Values(set), func(a, b Sum) int { return cmp.Compare(a.Shard, b.Shard) })
	for _, s := range sums {
		if s.Shard == "" && !s.Stopped {
			return []Sum{s}
		}
		if whole, complete := set.total(s.SearchID, s.shards()); complete {
			return []Sum{whole}
		}
	}
	return sums
}

// total adds up shards 1/n to n/n.
func (set shardSet) total(search SearchID, n int) (whole Sum, complete bool) {
	whole = Sum{SearchID: search, Probes: map[string]int{}}
	for i := range n {
		s, ok := set[shardName(i, n)]
		if !ok || s.Stopped {
			return Sum{}, false
		}
		whole.Held += s.Held
		whole.Violated += s.Violated
		whole.Leases += s.Leases
		whole.Closest = closer(whole.Closest, s.Closest)
		for state, times := range s.Probes {
			whole.Probes[state] += times
		}
	}
	return whole, n > 0
}

func closer(a, b *Closest) *Closest {
	if a != nil && b != nil && cmp.Or(cmp.Compare(a.Left, b.Left), cmp.Compare(a.Seed, b.Seed)) > 0 {
		return b
	}
	return cmp.Or(a, b)
}

func (s *Sum) runs() uint64 { return s.Held + s.Violated }

func shardName(index, n int) string { return fmt.Sprintf("%d/%d", index+1, n) }

// shards returns into how many shards the search was split, or 0 if Shard is empty or invalid.
func (s *Sum) shards() int {
	const maxShards = 10_000
	var i, n int
	fmt.Sscanf(s.Shard, "%d/%d", &i, &n)
	if inRange := 1 <= i && i <= n && n <= maxShards; !inRange || s.Shard != shardName(i-1, n) {
		return 0
	}
	return n
}

func compareViolations(a, b Violation) int {
	return cmp.Or(compareRuns(a.SearchID, b.SearchID), cmp.Compare(a.Seed, b.Seed), cmp.Compare(a.Invariant, b.Invariant))
}

func compareSearches(a, b SearchID) int {
	seeds := cmp.Or(cmp.Compare(a.First, b.First), cmp.Compare(a.Seeds, b.Seeds))
	return cmp.Or(compareRuns(a, b), seeds, cmp.Compare(a.Code, b.Code))
}

// compareRuns returns 0 if a seed means the same run in both searches.
func compareRuns(a, b SearchID) int {
	samplings := []string{"informed", "bounds", "uniform"}
	start := 0
	if a.Guided { // a guided run depends on the runs before it
		start = cmp.Compare(a.First, b.First)
	}
	return cmp.Or(
		cmp.Compare(a.Space, b.Space),
		cmp.Compare(slices.Index(samplings, a.Sampling), slices.Index(samplings, b.Sampling)),
		compareBools(a.Guided, b.Guided),
		start,
		cmp.Compare(a.Flaws, b.Flaws),
		compareBools(a.Bugs, b.Bugs),
	)
}

func compareBools(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}
