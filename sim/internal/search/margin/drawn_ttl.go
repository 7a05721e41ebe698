package margin

import (
	"cmp"
	"maps"
	"slices"
	"sort"

	"driftlock/clock"
)

// This file measures code that draws its TTL. A holder that stops a fixed time early has its least margin with the
// longest TTL, and one that stops a share of the TTL early has it with the shortest. So both are measured.

// seedsForTTL is in how many baselines those two are sought. Each costs a run, and each extreme is on average a 201st of
// the range away from its end.
const seedsForTTL = 200

// seenTTLs has what the baselines of a measurement show about the TTL.
type seenTTLs struct {
	first    map[int]clock.Duration // by the holder, because clients may have settings of their own
	areDrawn bool                   // one holder has had two
}

// mayBeDrawn also reports true if only the holders differ so far.
func (t *seenTTLs) mayBeDrawn() bool {
	return t.areDrawn || len(slices.Compact(slices.Sorted(maps.Values(t.first)))) > 1
}

func (t *seenTTLs) add(b *baseline) {
	if b.work.ttl == 0 {
		return
	}
	if t.first == nil {
		t.first = map[int]clock.Duration{}
	}
	t.first[b.holder] = cmp.Or(t.first[b.holder], b.work.ttl)
	t.areDrawn = t.areDrawn || b.hasOtherTTL() || b.work.ttl != t.first[b.holder]
}

// A lockKey is a key that the holder has set as a lock.
type lockKey struct{ setAt, ttl clock.Duration }

// ttlAt returns the TTL of the last such key by some time, or 0.
func (b *baseline) ttlAt(at clock.Duration) clock.Duration {
	n := sort.Search(len(b.keys), func(i int) bool { return b.keys[i].setAt > at })
	if n == 0 {
		return 0
	}
	return b.keys[n-1].ttl
}

// hasOtherTTL reports whether the holder enters its section again after a key with another TTL than the first time.
func (b *baseline) hasOtherTTL() bool {
	return slices.ContainsFunc(b.sections, func(s span) bool { return b.ttlAt(s.from) != b.work.ttl })
}

// measureExtremeTTLs measures the seeds with the shortest and the longest TTL.
func (m *measurement) measureExtremeTTLs(ttls seenTTLs) {
	var shortest, longest *baseline
	for first := m.spec.seed; m.spec.seed < first+seedsForTTL && m.mayRun(); m.spec.seed++ {
		if !ttls.areDrawn && m.spec.seed == first+maxSeedsToConfirm {
			return
		}
		b := m.findBaseline(&m.spec)
		if b == nil || b.work.ttl == 0 {
			continue
		}
		ttls.add(b)
		if shortest == nil || b.work.ttl < shortest.work.ttl {
			shortest = b
		}
		if longest == nil || b.work.ttl > longest.work.ttl {
			longest = b
		}
	}
	if shortest == longest { // the first TTL is the same in each run
		return
	}
	for _, b := range []*baseline{shortest, longest} {
		m.spec.seed = b.sc.Seed
		m.measureBaseline(b, func(*requestEstimates) bool { return true })
	}
	for _, t := range m.byRequest {
		t.noteExtremeTTLs()
	}
}

func (t *requestEstimates) noteExtremeTTLs() {
	t.hasExtremeTTLs = true
	for _, f := range t.estimates {
		if f.margin != nil {
			f.margin.DrawnTTL = f.ttl
		}
	}
}

// followsTTL reports whether the TTL alone decides the margin. Most other estimates then lie on the line from the least
// margin to the margin with the farthest TTL. The rest may be of a rival that was delayed.
func (t *requestEstimates) followsTTL() bool {
	least := t.least()
	if !t.hasExtremeTTLs || !least.hasMargin() {
		return false
	}
	all := slices.DeleteFunc(slices.Clone(t.estimates), func(f estimate) bool { return !f.hasMargin() })
	distance := func(f estimate) clock.Duration { return max(f.ttl-least.ttl, least.ttl-f.ttl) }
	farthest := slices.MaxFunc(all, func(a, b estimate) int { return cmp.Compare(distance(a), distance(b)) })
	others := slices.DeleteFunc(all, func(f estimate) bool { return f.seed == least.seed || f.seed == farthest.seed })
	onLine := 0
	for _, f := range others {
		var rise int64
		if distance(f) > 0 {
			rise = clock.Ratio(int64(distance(f)), int64(distance(farthest))).Elapsed(int64(farthest.margin.Is - least.margin.Is))
		}
		if near(f.margin.Is, least.margin.Is+clock.Duration(rise)) {
			onLine++
		}
	}
	return 2*onLine > len(others)
}
