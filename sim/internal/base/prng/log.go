package prng

import (
	"math/big"
	"math/bits"
)

// Logarithms and powers of 2 are integers with a fixed number of bits after the point. They come from
// tables, with straight lines between the entries, because computing them shows in "bench sim".

const (
	logBits   = 40 // after the point of a logarithm
	expBits   = 62 // after the point of a power
	tableBits = 10 // of an index
	restBits  = 32 // between two entries
)

var (
	log2Table [1<<tableBits + 1]uint64 // log2(1 + i/1024)
	exp2Table [1<<tableBits + 1]uint64 // 2^(i/1024)
)

func init() {
	for i := range log2Table {
		log2Table[i] = log2(uint64(i))
	}
	var roots [tableBits + 1]uint64 // 2^(1/2^k): each is the square root of the one before
	root := new(big.Int).Lsh(big.NewInt(2), expBits)
	for k := range roots {
		roots[k] = root.Uint64()
		root.Sqrt(root.Lsh(root, expBits))
	}
	for i := range exp2Table {
		x := uint64(1) << expBits
		for k, r := range roots {
			if i>>(tableBits-k)&1 == 1 {
				high, low := bits.Mul64(x, r)
				x = high<<(64-expBits) | low>>expBits
			}
		}
		exp2Table[i] = x
	}
}

// log2 returns log2(1 + i/1024). To square x doubles its logarithm, and the next bit is 1 if x is now at
// least 2.
func log2(i uint64) (l uint64) {
	if i == 1<<tableBits {
		return 1 << logBits
	}
	x := 1<<63 + i<<(63-tableBits) // 63 bits after the point
	for range logBits {
		high, low := bits.Mul64(x, x)
		l = l<<1 | high>>63
		if high>>63 == 0 {
			x = high<<1 | low>>63
		} else {
			x = high // half of the square, which is below 2 again
		}
	}
	return l
}

// minusLog2 returns -log2(u/2⁶⁴). For 0 it returns the same as for 1.
func minusLog2(u uint64) uint64 {
	u |= 1
	whole := 65 - bits.Len64(u)
	fraction := u << whole >> (64 - tableBits - restBits) // without the leading 1
	return uint64(whole)<<logBits - between(&log2Table, fraction)
}

// exp2 returns 2^(f/2^logBits) for a fraction f.
func exp2(f uint64) uint64 { return between(&exp2Table, f<<(tableBits+restBits-logBits)) }

// between returns the value of a table at x, whose last restBits lie between two entries.
func between(table *[1<<tableBits + 1]uint64, x uint64) uint64 {
	i, rest := x>>restBits, x%(1<<restBits)
	high, low := bits.Mul64(table[i+1]-table[i], rest)
	return table[i] + (high<<(64-restBits) | low>>restBits)
}
