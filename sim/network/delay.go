package network

import (
	"driftlock/clock"
	"driftlock/sim/internal/base/prng"
	"math"
)

// A Law is a probability distribution of delays.
type Law string

const (
	Constant    Law = "constant"    // always Min
	Uniform     Law = "uniform"     // from Min to Max
	Exponential Law = "exponential" // Min plus an exponential variate with the mean Mean, at most Max
	Pareto      Law = "pareto"      // Min or more, with a heavy tail (shape 1.5), at most Max
)

var laws = []string{string(Constant), string(Uniform), string(Exponential), string(Pareto)}

// A Delay describes how long messages take.
type Delay struct {
	Law  Law            `json:"law,omitzero"` // "" means Constant
	Min  clock.Duration `json:"min"`
	Mean clock.Duration `json:"mean,omitzero"`
	Max  clock.Duration `json:"max,omitzero"` // 0 means no limit, except for Uniform
}

// sample returns the delay for 64 random bits.
func (d *Delay) sample(random uint64) int64 {
	limit := int64(d.Max)
	if limit == 0 {
		limit = math.MaxInt64
	}
	switch d.Law {
	case Uniform:
		return prng.Between(random, int64(d.Min), int64(d.Max))
	case Exponential:
		return min(add(int64(d.Min), prng.Exponential(random, int64(d.Mean))), limit)
	case Pareto:
		return min(prng.Pareto(random, int64(d.Min)), limit)
	}
	return int64(d.Min)
}

// longest returns the longest possible delay, or math.MaxInt64 if there is no limit.
func (d *Delay) longest() int64 {
	if d.Law == Pareto && d.Max == 0 {
		return math.MaxInt64
	}
	return max(d.sample(0), d.sample(math.MaxUint64))
}
