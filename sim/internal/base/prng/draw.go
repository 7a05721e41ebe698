// Package prng makes the random numbers of the simulator. They do not come from one stream: the delay of
// the 3rd request from client 2 to node 4 is a hash of (seed, RequestDelay, 2, 4, 3). So a change to one
// part of a scenario leaves the others as they were.
//
// The package calculates only with integers, because the last bit of a float may differ between
// processors. All functions are safe for concurrent use, but a Stream is not.
package prng

import (
	"math"
	"math/bits"
)

// A Purpose keeps draws apart that would otherwise have the same key. Its number is part of what a seed
// means: add new purposes at the end, and never change the order.
type Purpose uint64

const (
	RequestDelay Purpose = iota + 1 // client, node, number of the request
	ReplyDelay                      // client, node, number of the reply
	RequestLoss                     // client, node, number of the request
	ReplyLoss                       // client, node, number of the reply
	RequestCopy                     // client, node, number of the request: how much later its copy arrives
	ReplyCopy                       // client, node, number of the reply: how much later its copy arrives
	ProcessRand                     // client, process: the key of a Stream
	Choice                          // hash of a label: a choice in a random scenario
	RequestSlow                     // client, node, number of the request
	ReplySlow                       // client, node, number of the reply
)

// Key returns 64 random bits that depend on all arguments and on their order. If only one argument
// differs, the keys differ.
func Key(seed uint64, purpose Purpose, a, b, c uint64) uint64 {
	// The factors are the fractional parts of √2, √3, √5, √7 and √11.
	x := (seed ^ uint64(purpose)*0xbb67ae8584caa73b) * 0x6a09e667f3bcc909
	x ^= x >> 32
	return mix(x + (a*0x3c6ef372fe94f82b ^ bits.RotateLeft64(b*0xa54ff53a5f1d36f1, 32)) + c*0x510e527fade682d1)
}

// A Stream is a source of random numbers for one process. It is SplitMix64 (Steele, Lea and Flood, 2014).
type Stream struct{ state uint64 }

// NewStream returns the stream that belongs to a key.
func NewStream(key uint64) Stream { return Stream{key} }

// Next returns the next 64 random bits.
func (s *Stream) Next() uint64 {
	s.state += 0x9e3779b97f4a7c15
	return mix(s.state)
}

// mix returns a hash of x. Each bit of x changes each bit of the hash in half of all cases.
func mix(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// The following functions turn 64 random bits u into a number with a certain distribution. None of them
// returns more than an int64 can hold.

// Below returns a number from 0 to n-1, or 0 if there is none.
func Below(u uint64, n int64) int64 { return Between(u, 0, n-1) }

// Between returns a number from low to high, or low if high is less.
func Between(u uint64, low, high int64) int64 {
	if high <= low {
		return low
	}
	offset, _ := bits.Mul64(u, uint64(high-low)+1)
	return low + int64(offset)
}

// Exponential returns a number with an exponential distribution: -ln(u/2⁶⁴)·mean, which is at most
// 44.4·mean.
func Exponential(u uint64, mean int64) int64 {
	if mean <= 0 {
		return 0
	}
	const ln2 = 0xb17217f7d1cf79ab // 64 bits after the point
	ln, _ := bits.Mul64(minusLog2(u), ln2)
	high, low := bits.Mul64(uint64(mean), ln)
	return shiftRight(high, low, logBits)
}

// Pareto returns a number with a heavy tail: least/(u/2⁶⁴)^(2/3), a Pareto distribution of shape 1.5. Its
// mean is 3·least.
func Pareto(u uint64, least int64) int64 {
	if least <= 0 {
		return 0
	}
	power := minusLog2(u) * 2 / 3
	high, low := bits.Mul64(uint64(least), exp2(power%(1<<logBits)))
	return shiftRight(high, low, expBits-uint(power>>logBits))
}

// shiftRight returns a number of 128 bits divided by 2^n, for n from 1 to 63.
func shiftRight(high, low uint64, n uint) int64 {
	if high>>(n-1) != 0 {
		return math.MaxInt64
	}
	return int64(high<<(64-n) | low>>n)
}
