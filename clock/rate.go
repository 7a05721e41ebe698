package clock

import (
	"cmp"
	"fmt"
	"math"
	"math/big"
	"math/bits"
	"strconv"

	"driftlock/internal/textio/input" // Not simulated: text is parsed before a run.
)

// A Rate is the speed of a clock: how much it counts while a second of true time passes. It is an exact fraction above
// 0, so that the same clock reads the same on every machine. Parts per billion would not be exact enough. For example,
// the most extreme pair of clocks that a drift factor of 1 % tolerates has the rates 198/199 and 200/199.
//
// The zero Rate is 1, a perfect clock. Rates can be compared with ==.
type Rate struct{ num, den int64 } // in lowest terms; both 0 for 1/1

// Ratio returns the rate num/den. It panics unless both are above 0.
func Ratio(num, den int64) Rate {
	if num <= 0 || den <= 0 {
		panic(fmt.Sprintf("clock: the rate %d/%d: both must be above 0", num, den))
	}
	if num == den {
		return Rate{}
	}
	a, b := num, den
	for b != 0 {
		a, b = b, a%b
	}
	return Rate{num / a, den / a}
}

// Fraction returns the rate as a fraction in lowest terms.
func (r Rate) Fraction() (num, den int64) {
	if r.IsZero() {
		return 1, 1
	}
	return r.num, r.den
}

// IsZero reports whether the rate is 1. It makes omitzero leave out perfect clocks.
func (r Rate) IsZero() bool { return r.num == 0 }

// Cmp returns -1 if r is slower than s, 0 if they are the same, and 1 if r is faster.
func (r Rate) Cmp(s Rate) int {
	rn, rd := r.Fraction()
	sn, sd := s.Fraction()
	rHigh, rLow := bits.Mul64(uint64(rn), uint64(sd))
	sHigh, sLow := bits.Mul64(uint64(sn), uint64(rd))
	return cmp.Or(cmp.Compare(rHigh, sHigh), cmp.Compare(rLow, sLow))
}

// Elapsed returns how many nanoseconds the clock counts in d nanoseconds of true time, rounded down.
func (r Rate) Elapsed(d int64) int64 {
	if r.num == 0 {
		return d
	}
	return mulDiv(d, r.num, r.den, false)
}

// Reached returns after how many nanoseconds of true time the clock has counted d nanoseconds. It is
// the inverse of Elapsed, rounded up.
func (r Rate) Reached(d int64) int64 {
	if r.num == 0 {
		return d
	}
	return mulDiv(d, r.den, r.num, true)
}

// mulDiv returns a*b/c for b and c above 0, rounded up or down. What does not fit in an int64 becomes
// the largest or smallest one.
func mulDiv(a, b, c int64, up bool) int64 {
	size, limit := uint64(a), uint64(math.MaxInt64)
	if a < 0 {
		size, limit = -size, limit+1
	}
	high, low := bits.Mul64(size, uint64(b))
	quotient := limit
	if high < uint64(c) { // else it does not fit in 64 bits
		q, rest := bits.Div64(high, low, uint64(c))
		if rest != 0 && up == (a > 0) && q < limit {
			q++
		}
		quotient = min(q, limit)
	}
	if a < 0 {
		return -int64(quotient)
	}
	return int64(quotient)
}

// ParseRate reads a rate: a number or a fraction ("0.9998", "200/199"), or the difference from a perfect
// clock ("+200ppm", "-5ppb", "+8.33 %", "+1/12").
func ParseRate(s string) (Rate, error) {
	p, err := input.ParseProportion(s)
	switch {
	case err != nil:
		return Rate{}, err
	case p.Value == nil:
		return Rate{}, fmt.Errorf(`%.40q is no rate, such as "200/199", "0.9998", "+200ppm" or "-1%%"`, s)
	case p.HasUnit && !p.HasSign:
		return Rate{}, fmt.Errorf("the rate %q has no sign: write +%s or -%s", s, s, s)
	}
	r := p.Value
	if p.HasSign {
		r.Add(r, big.NewRat(1, 1))
	}
	switch {
	case r.Sign() <= 0:
		return Rate{}, fmt.Errorf("the rate %q is not above 0", s)
	case !r.Num().IsInt64() || !r.Denom().IsInt64():
		return Rate{}, fmt.Errorf("the rate %q has too many digits", s)
	}
	return Ratio(r.Num().Int64(), r.Denom().Int64()), nil
}

// String returns the rate in a form that ParseRate reads. A perfect clock is "1". A rate that differs from 1 by less
// than a tenth is written as that difference, such as "+200ppm" or "-5ppb", if one of those units gives it exactly. Any
// other rate is written as a fraction or a whole number.
func (r Rate) String() string {
	num, den := r.Fraction()
	if den == 1 {
		return strconv.FormatInt(num, 10)
	}
	if off := num - den; max(off, -off) <= (den-1)/10 {
		switch {
		case 1e6%den == 0:
			return fmt.Sprintf("%+dppm", off*(1e6/den))
		case 1e9%den == 0:
			return fmt.Sprintf("%+dppb", off*(1e9/den))
		}
	}
	return fmt.Sprintf("%d/%d", num, den)
}

// MarshalText implements encoding.TextMarshaler.
func (r Rate) MarshalText() ([]byte, error) { return []byte(r.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (r *Rate) UnmarshalText(text []byte) error {
	v, err := ParseRate(string(text))
	if err == nil {
		*r = v
	}
	return err
}

// A Drift says how much a clock is too fast, or too slow if it is negative, in parts per billion: a
// clock with -200*PPM loses 200 µs in a second.
type Drift int64

// The units of a Drift. Write 2 % as 2*Percent, and 0.5 % as Percent/2.
const (
	PPB     Drift = 1
	PPM     Drift = 1000
	Percent Drift = 10_000 * PPM
)

// Rate returns the rate of a clock with this drift. It panics if the clock would stand still.
func (d Drift) Rate() Rate { return Ratio(1e9+int64(d), 1e9) }

// String returns the drift as "-200ppm" or "+5ppb".
func (d Drift) String() string {
	if d%PPM == 0 {
		return fmt.Sprintf("%+dppm", int64(d/PPM))
	}
	return fmt.Sprintf("%+dppb", int64(d))
}
