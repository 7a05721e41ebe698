package driftfactor

// The rule behind all advice. docs/reference/drift-math.md has the proof.
//
// Let S be the most that a clock gains or loses within the TTL T: a server's wall clock, or a holder's monotonic clock.
// With the drift d, the clock error E and the drift buffer b, the factor f is enough if
//
//	f·T + b ≥ 2·S + J + 2·P + 1 ms, where S = d·T + min(2·E, slew·T)
//
// J is the sum of a clock's steps within T. It counts once, because no step moves a monotonic clock. If the error
// is what bounds S, a server's steps are a part of S, but a holder's may hide that its monotonic clock has lost J more.
//
// P is the sum of a machine's blackouts within T. It counts twice: a holder's clocks miss it, and a server's clock may
// catch up on an earlier one.
//
// Clocks that are not corrected gain or lose S gradually, so the smaller factor of Boundary is enough for them.

import (
	"time"

	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/sim/internal/base/arith"
)

const (
	billion = 1_000_000_000
	forever = time.Duration(1 << 59) // 18 years: a few such durations add up without overflow
)

// Swing returns how much a clock can gain or lose without exceeding an error: it may go from −clockError to +clockError.
func Swing(clockError time.Duration) time.Duration { return 2 * min(clockError, forever) }

// ErrorOf returns the clock error that allows a clock to gain or lose swing. It is the inverse of Swing.
func ErrorOf(swing time.Duration) time.Duration { return swing - swing/2 }

// Slew returns the fastest rate at which a clock is corrected. It is 0 if the clock may be stepped.
func (q Question) Slew() clock.Drift {
	if q.AnyError {
		return q.Clock.Slew
	}
	return q.Clock.SlewFor(q.Error)
}

// shift returns S.
func (q Question) shift() time.Duration { return q.drifted() + q.corrected() }

// stepsAndStops returns J + 2·P.
func (q Question) stepsAndStops() time.Duration { return q.Step + 2*q.Blackout }

// lostToClocks returns 2·S + J + 2·P.
func (q Question) lostToClocks() time.Duration { return 2*q.shift() + q.stepsAndStops() }

// drifted returns how much drift moves a clock within one TTL.
func (q Question) drifted() time.Duration { return arith.PartOf(q.TTL, int64(q.Drift)) }

// corrected returns how much corrections move a clock within one TTL.
func (q Question) corrected() time.Duration {
	if q.AnyError {
		return arith.PartOf(q.TTL, int64(q.Slew()))
	}
	if slew := q.Slew(); slew > 0 {
		return min(Swing(q.Error), arith.PartOf(q.TTL, int64(slew)))
	}
	return Swing(q.Error)
}

// reliesOnSlew reports whether the kind of clock limits the corrections within one TTL more than the error does.
func (q Question) reliesOnSlew() bool { return q.AnyError || q.corrected() < Swing(q.Error) }

// share returns (2·S + J)/T with two digits: the server's clock gains S, and the holder's loses it.
func (q Question) share() Factor {
	return roundUp(Factor(2*int64(q.Drift)+arith.ShareOf(q.TTL, 2*q.corrected()+q.stepsAndStops())), 2)
}

// shareForFactor returns the share of the TTL that the factor must cover, for q.TTL and all longer TTLs.
//
// A clock error or a step takes the same time from a lock of any TTL, so the buffer can cover it in place of the factor. Only the
// part of the buffer above the default counts, which keeps the usual reserve. A rate is different: a buffer of 500 ms covers
// half of a drift of 1 % at a TTL of 50 s, and ever less of it as the TTL grows. So the factor always covers all of a rate.
func (q Question) shareForFactor() Factor {
	spare := q.spareBuffer()
	losesFixedTime := q.stepsAndStops() > 0 || q.Error > 0 && !q.AnyError
	if spare == 0 || !losesFixedTime {
		return q.share()
	}
	q.Buffer = spare + arith.ExpiryRounding // Least subtracts the rounding, for which the reserve already pays
	return min(q.share(), roundUp(q.Least(forever), 2))
}

// spareBuffer returns the part of the buffer above the default.
func (q Question) spareBuffer() time.Duration { return max(0, q.Buffer-redlock.DefaultDriftBuffer) }

// countsBuffer reports whether the buffer lets the factor be smaller than the share that the clocks take.
func (q Question) countsBuffer() bool { return q.shareForFactor() < q.share() }

// Least returns the smallest factor that is enough for each TTL from q.TTL to longest. It is 1 if none is.
func (q Question) Least(longest time.Duration) Factor {
	least := max(q.leastFor(q.TTL), q.leastFor(longest))
	if slew := q.Slew(); slew > 0 { // S is linear on both sides of the TTL in which a slew covers the swing
		knee := min(float64(Swing(q.Error))*billion/float64(slew), float64(longest))
		least = max(least, q.leastFor(max(q.TTL, time.Duration(knee))))
	}
	return min(least, billion)
}

// Exact is Least for the check of a user's factor. If only a rate limits the corrections, they count as drift.
func (q Question) Exact(longest time.Duration) Factor {
	if q.AnyError {
		q = Question{Drift: q.Drift + q.Slew(), Step: q.Step, Blackout: q.Blackout, TTL: q.TTL, Buffer: q.Buffer}
	}
	return q.Least(longest)
}

// IsCoveredBy reports whether a factor is enough for q.TTL and all longer TTLs.
func (q Question) IsCoveredBy(f Factor) bool { return f >= q.Exact(forever) }

func (q Question) leastFor(ttl time.Duration) Factor {
	if q.Error == 0 {
		return Factor(Boundary(int64(q.Drift), q.Step+q.Blackout, q.Blackout, ttl, q.Buffer))
	}
	q.TTL = asRedisCounts(ttl)
	return Factor(arith.ShareOf(q.TTL, q.lostToClocks()+arith.ExpiryRounding-q.Buffer))
}

// Boundary returns the exact smallest safe factor in parts per billion, for clocks that run within drift of true time,
// and step by up to step within one TTL, while the holder's stands still for up to stop.
func Boundary(drift int64, step, stop, ttl, buffer time.Duration) int64 {
	return arith.Clocks{Drift: drift, Shift: step + arith.ExpiryRounding, Stop: stop}.Factor(asRedisCounts(ttl), buffer)
}

func asRedisCounts(ttl time.Duration) time.Duration {
	return max(ttl.Truncate(time.Millisecond), time.Millisecond)
}

func roundUp(f Factor, digits int) Factor { return Factor(arith.RoundUp(int64(f), digits)) }
