package invariants

import (
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func TestPoolNamesTheOpenSectionsOnlyWhenItIsFull(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		p := pool{limit: rapid.IntRange(1, 4).Draw(t, "limit")}
		var sections []*Lease
		var now int64
		for range rapid.IntRange(1, 20).Draw(t, "sections") {
			now += rapid.Int64Range(0, 2).Draw(t, "gap")
			s := &Lease{Granted: now, TrustEnds: now + rapid.Int64Range(0, 6).Draw(t, "length")}
			sections = append(sections, s)
			if takesTime(s) {
				p.ends = append(p.ends, s.TrustEnds)
			}
		}
		slices.Sort(p.ends)
		for i, s := range sections {
			want := slices.DeleteFunc(slices.Clone(sections[:i]), func(early *Lease) bool { return early.TrustEnds <= s.Granted })
			if len(want) < p.limit {
				want = nil
			}
			if got := p.enter(s); !slices.Equal(got, want) {
				t.Fatalf("section %d meets %d others, want %d", i, len(got), len(want))
			}
		}
	})
}
