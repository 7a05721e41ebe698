package space

import (
	"slices"
	"testing"

	"driftlock/sim/internal/base/fault"
	"driftlock/sim/scenario"
)

func TestServiceLosesDataOnlyIfAsked(t *testing.T) {
	const seeds = 50
	count := func(sp Space, kind string) (n int) {
		for seed := range uint64(seeds) {
			sc := Draw(sp.Withstood(), Seeded(seed))
			if slices.ContainsFunc(sc.Faults, func(f scenario.Fault) bool { return f.Kind == kind }) {
				n++
			}
		}
		return n
	}
	kinds := []string{fault.Failover, fault.Evict, fault.Flush}
	for i, kind := range kinds {
		asked := Service().With(kind)
		if n := count(asked, kind); n != seeds {
			t.Errorf("%s is in %d of %d scenarios", kind, n, seeds)
		}
		other := kinds[(i+1)%len(kinds)]
		for row, sp := range []Space{Service(), Service().With(other), asked.Without(kind), asked.Without(kind).Durable(), Faulty().With(kind)} {
			if n := count(sp, kind); n > 0 {
				t.Errorf("%s is in %d scenarios of space %d", kind, n, row)
			}
		}
	}
}
