package coverage

import (
	"cmp"
	"fmt"
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/generate/space"
)

// Runs and faults are as long as the TTL of the space says. Code that waits for much longer passes without being tested.
// This file advises the setting that helps.
//
// Length only makes a run longer. Say a token lasts an hour, and its refresh comes late after a suspend. That shows only if
// the suspend lasts for many minutes, so the space needs TTL(time.Hour). The search does not take the TTL from the code's
// timers by itself, because a watchdog of ten minutes would then make clocks step by half an hour.

// A timeScale compares the times of the code with those of the runs.
type timeScale struct {
	// guessedTTL is set if the code has shown no TTL of a lock, and the space states none. Faults were then scaled to this
	// guess: the default, or a TTL that a script or a separate EXPIRE has set, which may not belong to a lease.
	guessedTTL clock.Duration

	// untimedTTL is set if the code of a property has shown a TTL, but the scenarios were drawn for other ones. Unlike a
	// search, a property can't adapt its space to the code.
	untimedTTL clock.Duration

	unfired []unfiredTimer // the timers of the code that outlast the runs

	hasMarks      bool // the code has called p.Critical or p.Resource
	hasUsers      bool // simulated users call the code
	callsFake     bool // with sim.Call
	seesWallClock bool // the code has had the offset and the steps of its machine
	hasSkew       bool // the space limits how far wall clocks are apart
}

func newTimeScale(c *Coverage) timeScale {
	if c.IsInSuite { // its user can't change the space, and so gets no advice
		return timeScale{}
	}
	// The timer of a library matters only if the code has done nothing of interest, so that it may be waiting for that timer.
	hasDoneNothing := c.isIdle() || c.checksNothing() || c.MarkedWork.BehindTimer != ""
	s := timeScale{
		untimedTTL: clock.Duration(c.untimedTTL),
		unfired:    c.Timers.unfired(hasDoneNothing),
		hasMarks:   c.Marks.HasMarks(), hasUsers: c.Reach.HasUsers, callsFake: c.Traffic.FakeCalls > 0,
		seesWallClock: c.SeesWallClock, hasSkew: c.HasSkew,
	}
	if hasShownTTL := c.UsesLock || len(c.Locks.Candidates) > 0; c.Code && c.Service && !hasShownTTL {
		s.guessedTTL = c.GuessedTTL
	}
	return s
}

// advice says what in the code takes longer than the runs or their faults, and how to reach it.
func (s timeScale) advice() (r prose.Remarks) {
	r.AddIf(s.untimedTTL > 0 && s.hasMarks,
		"give the space the TTL of the lock, as in TTL(%s). Faults and competing clients were timed for other TTLs, "+
			"so work may have outlasted its lock unseen", prose.Literal(s.untimedTTL))
	r.AddIf(s.guessedTTL > 0 && s.callsFake,
		"faults were scaled to a TTL of %s. If a lease or a token of the fake lasts longer, give its lifetime "+
			"to TTL on the space%s", arith.Span(s.guessedTTL), s.withSkew())

	// Code that reads its wall clock needs longer faults, and not only longer runs.
	needsTTL := s.guessedTTL > 0 && s.seesWallClock && !s.callsFake
	if needsTTL && len(s.unfired) > 0 {
		longest := slices.MaxFunc(s.unfired, func(a, b unfiredTimer) int { return cmp.Compare(a.wait, b.wait) })
		if ttl := prose.RoundUp(longest.wait); ttl <= space.MaxTTL {
			// That one setting also does what any other advice would, so it replaces all of it.
			const text = "%v: TTL(%s) on the space makes runs and faults outlast it%s"
			return prose.Remarks{fmt.Sprintf(text, longest, prose.Literal(ttl), s.withSkew())}
		}
	}
	for _, timer := range s.unfired {
		r = append(r, fmt.Sprintf("%v: Length(%s) on the space reaches it", timer, prose.Literal(timer.length)))
	}
	// Code that only compares dates sets no timer, so nothing shows how long its tokens last.
	r.AddIf(needsTTL && !s.hasMarks && !s.hasUsers,
		"faults were scaled to the default TTL of %s. If a token or a cache entry lasts longer, give its lifetime to "+
			"TTL on the space%s", arith.Span(s.guessedTTL), s.withSkew())
	return r
}

// withSkew follows each advice to set the TTL, unless the space has a Skew. Without one, correct code that allows for
// minutes of skew would fail.
func (s timeScale) withSkew() string {
	return prose.If(s.seesWallClock && !s.hasSkew, ". Set Skew too, because without it clocks step by three TTLs")
}
