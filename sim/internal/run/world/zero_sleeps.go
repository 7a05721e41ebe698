package world

import (
	"runtime/debug" // Deterministic: for the stack in an error message.
	"time"
)

// Code takes no simulated time, so this correct loop would never end: its last sleep is zero, and the clock stays exactly on the
// deadline.
//
//	for !c.Now().After(deadline) {
//		c.Sleep(c.Until(deadline))
//	}
//
// So after freeZeroSleeps in a row, the nth further sleep of zero takes n ns. That lets the clock pass a deadline, also one in
// whole milliseconds. A loop that still goes on after maxZeroSleeps, or 0.2 s, takes no more time, and ends as a standstill.
const freeZeroSleeps, maxZeroSleeps = 100, 20_000

// zeroSleeps counts the sleeps of zero between which no other time has passed.
type zeroSleeps struct {
	inARow int
	until  int64  // the true time by which the last of them is over
	stack  string // of the one that has reached maxZeroSleeps
}

// SleepTakes returns how long a sleep of d takes on the clock of the calling code, whose turn it must be.
func (w *World) SleepTakes(d time.Duration) time.Duration {
	if d > 0 || w.runsSteps {
		return d
	}
	z := &w.limits.zeroSleeps
	if w.Now > z.until {
		*z = zeroSleeps{}
	}
	z.inARow++
	if z.inARow == maxZeroSleeps {
		z.stack = string(debug.Stack())
	}
	d = 0
	if freeZeroSleeps < z.inARow && z.inARow < maxZeroSleeps {
		d = time.Duration(z.inARow - freeZeroSleeps)
	}
	const slowest = 10 // a clock may be 90% slow
	z.until = max(z.until, w.Now+slowest*int64(d))
	return d
}
