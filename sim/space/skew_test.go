package space

import (
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/run/clocks/skew"
)

func TestSkewIsKeptAndUsedUp(t *testing.T) {
	for _, most := range []time.Duration{0, time.Millisecond, 500 * time.Millisecond, time.Hour} {
		for _, sp := range []Space{Service(), Service().Nodes(3, 3).Length(time.Hour), Service().Hosts("db")} {
			widest := clock.Duration(0)
			for seed := range uint64(100) {
				sc := Generate(sp.Skew(most), seed)
				if err := sc.Check(); err != nil {
					t.Fatalf("Skew(%v), seed %d: %v", most, seed, err)
				}
				widest = max(widest, skew.Of(&sc))
			}
			if widest != clock.Duration(most) {
				t.Errorf("with Skew(%v), clocks are up to %v apart", most, widest)
			}
		}
	}
}

func TestSkewBoundsEachClass(t *testing.T) {
	for _, class := range namesOf(allClasses) {
		for seed := range uint64(20) {
			sc := Generate(Service().With(class).Skew(time.Millisecond), seed)
			if apart := skew.Of(&sc); apart > clock.Duration(time.Millisecond) {
				t.Fatalf("With(%q), seed %d: clocks are %v apart despite Skew(1ms): see room.fit", class, seed, apart)
			}
		}
	}
}

func TestSkewRefusesBadValues(t *testing.T) {
	for _, most := range []time.Duration{-time.Second, 1 << 62} {
		if Service().Skew(most).Check() == nil {
			t.Errorf("Skew(%v) is accepted", most)
		}
	}
}
