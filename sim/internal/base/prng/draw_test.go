package prng

import (
	"math"
	"testing"

	"pgregory.net/rapid"
)

// The published output of SplitMix64 for the seed 0.
func TestStream(t *testing.T) {
	t.Parallel()
	s := NewStream(0)
	for i, want := range []uint64{0xe220a8397b1dcdaf, 0x6e789e6aa1b965f4, 0x06c45d188009454f} {
		if got := s.Next(); got != want {
			t.Errorf("number %d: %#x, want %#x", i, got, want)
		}
	}
}

func TestKeysDiffer(t *testing.T) {
	t.Parallel()
	seen := map[uint64][5]uint64{}
	for i := range uint64(1 << 17) {
		x := [5]uint64{i & 3, i >> 2 & 7, i >> 5 & 7, i >> 8 & 7, i >> 11}
		k := Key(x[0], Purpose(x[1]), x[2], x[3], x[4])
		if y, ok := seen[k]; ok {
			t.Fatalf("%v and %v have the key %#x", x, y, k)
		}
		seen[k] = x
	}
}

func TestBetween(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		u, low, high := rapid.Uint64().Draw(t, "u"), rapid.Int64().Draw(t, "low"), rapid.Int64().Draw(t, "high")
		if got := Between(u, low, high); got < low || got > max(low, high) {
			t.Errorf("Between(%d, %d) = %d", low, high, got)
		}
	})
	if first, last := Between(0, -5, 5), Between(math.MaxUint64, -5, 5); first != -5 || last != 5 {
		t.Errorf("from %d to %d, want -5 to 5", first, last)
	}
}

// The distributions are compared with package math, which has floats.
func TestDistributions(t *testing.T) {
	t.Parallel()
	const mean = 1_000_000_000
	rapid.Check(t, func(t *rapid.T) {
		u := rapid.Uint64Min(1<<63).Draw(t, "bits")>>rapid.IntRange(0, 63).Draw(t, "zeros") | 1
		ln := math.Log(float64(u) / (1 << 64))
		if u > 1<<53 { // a float would have too few digits near 1
			ln = math.Log1p(-float64(-u) / (1 << 64))
		}
		if got := Exponential(u, mean); math.Abs(float64(got)+ln*mean) > mean/1e6 {
			t.Errorf("Exponential(%#x) = %d, want %.0f", u, got, -ln*mean)
		}
		want := math.Min(math.Exp(-ln*2/3)*mean, math.MaxInt64)
		if got := float64(Pareto(u, mean)); math.Abs(got/want-1) > 1e-6 {
			t.Errorf("Pareto(%#x) = %.0f, want %.0f", u, got, want)
		}
	})
}
