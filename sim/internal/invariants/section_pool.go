package invariants

import (
	"math"
	"slices"

	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
)

// A pool counts the open sections of one name. Thousands may be open at once, so they are compared with each other only when
// they are too many.
type pool struct {
	limit   int      // the smallest that one of its sections has
	ends    []int64  // the times at which sections end that are open or still to come, in order
	open    int      // how many
	entered []*Lease // has those, and some that have ended
}

// newPools returns an empty pool for each name.
func newPools(h *history.History, sections []Lease) map[string]*pool {
	if len(sections) == 0 {
		return nil
	}
	pools := map[string]*pool{}
	for i := range sections {
		s := &sections[i]
		if pools[s.Key] == nil {
			pools[s.Key] = &pool{limit: math.MaxInt}
		}
		p := pools[s.Key]
		p.limit = min(p.limit, event.SectionLimit(h, &s.grant))
		if takesTime(s) {
			p.ends = append(p.ends, s.TrustEnds)
		}
	}
	for _, p := range pools { // Deterministic: each is sorted by itself.
		slices.Sort(p.ends)
	}
	return pools
}

// takesTime reports whether another section can begin during s.
func takesTime(s *Lease) bool { return s.Granted < s.TrustEnds }

// enter adds the section that begins next. It returns the others that are open then, or nil if they leave room for it.
func (p *pool) enter(s *Lease) (others []*Lease) {
	for len(p.ends) > 0 && p.ends[0] <= s.Granted {
		p.ends = p.ends[1:]
		p.open--
	}
	if p.open >= p.limit {
		p.entered = slices.DeleteFunc(p.entered, func(other *Lease) bool { return other.TrustEnds <= s.Granted })
		others = p.entered
	}
	if takesTime(s) {
		p.entered = append(p.entered, s)
		p.open++
	}
	return others
}
