package space

import (
	"fmt"
	"hash"
	"hash/fnv"
	"testing"
	"time"

	"driftlock/clock"
)

// listed makes the choices of a seed, and adds each question to a hash.
type listed struct {
	Seeded
	questions hash.Hash64
}

func (d listed) Int(label string, low, high int64) int64 {
	fmt.Fprintln(d.questions, label, low, high)
	return d.Seeded.Int(label, low, high)
}

// listedShrinker is asked what simtest.Scenarios leaves to rapid.
type listedShrinker struct{ listed }

func (d listedShrinker) Count(what string, low, high int64) int64 { return d.Int(what, low, high) }
func (d listedShrinker) Keep(what string) int64                   { return min(d.Int(what, 0, 9), 2) }

// A fail file of rapid is a list of random words. If a space took one more or less, all later values of a property would
// change, and its saved failure would pass. So these sums are those of the releases: never record them again.
func TestSpacesKeepTheirDraws(t *testing.T) {
	t.Parallel()
	const skew, drift = 500 * time.Millisecond, 200 * clock.PPM
	for name, c := range map[string]struct {
		set  func(Space) Space
		want uint64
	}{
		"nothing":      {func(sp Space) Space { return sp }, 0xa373198336204333},
		"Drift":        {func(sp Space) Space { return sp.Drift(drift) }, 0x64c30a54f1f9fe93},
		"Skew":         {func(sp Space) Space { return sp.Skew(skew) }, 0x12554649561c97f5},
		"Drift, Skew":  {func(sp Space) Space { return sp.Drift(drift).Skew(skew) }, 0x3d96603f1d57b4a7},
		"Calm, Skew":   {func(sp Space) Space { return sp.Calm().Skew(skew) }, 0x99be9437da0b27},
		"Calm, With":   {func(sp Space) Space { return sp.Calm().With("step").Drift(drift).Skew(skew) }, 0x91f4f3cbb010e7a2},
		"Calm, offset": {func(sp Space) Space { return sp.Calm().Skew(skew).With("offset") }, 0xe55f64d4555b312d},
	} {
		questions := fnv.New64a()
		for _, base := range []Space{Service(), Service().Hosts("db"), Tame(), Faulty(), Drift(clock.Percent), Schedules()} {
			for seed := range Seeded(60) {
				Draw(c.set(base), listed{seed, questions})
				Draw(c.set(base), listedShrinker{listed{seed, questions}})
			}
		}
		if got := questions.Sum64(); got != c.want {
			t.Errorf("with %s, the draws have the sum %#x, want %#x", name, got, c.want)
		}
	}
}
