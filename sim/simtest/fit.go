package simtest

import (
	"slices"
	"strings"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/history"
	"driftlock/sim/scenario"
	"driftlock/sim/space"
)

// Check learns from each run which TTLs the code uses, and draws the next scenarios for those: what is harmless
// for a TTL of 10 s may break a lock of 30 s, and a run of 1 s shows nothing about either.

const (
	maxTTLs      = 8                // how many are taken into account
	longestGuess = 10 * time.Minute // a key that lives longer is more likely a cache entry than a lock
)

// fitting draws the scenario of a seed and judges it. If the code uses a new TTL, it does so again.
func (c *check) fitting(seed uint64) (sim.Scenario, *failure) {
	for {
		sc, f := c.judgeSeed(seed)
		final := f != nil && (!f.shrinkable() || f.exited)
		if final || !c.code || !c.learn() {
			return sc, f
		}
	}
}

// learn notes what the last run has shown about the code, and reports whether it had new TTLs.
func (c *check) learn() bool {
	h := c.runner.History()
	c.usesLock = c.usesLock || hasEvent(h, history.Wanted)
	ttls := lockTTLs(h, &c.verdict)
	if len(ttls) == 0 && !c.usesLock && len(c.rules.LockKeys) == 0 {
		ttls = likelyTTLs(&c.verdict)
	}
	known := len(c.ttls)
	for _, ttl := range ttls {
		// Beyond the limit, a TTL still counts if runs would be too short for it.
		if !slices.Contains(c.ttls, ttl) && (len(c.ttls) < maxTTLs || ttl/2 > slices.Max(c.ttls)) {
			c.ttls = append(c.ttls, ttl)
		}
	}
	return len(c.ttls) > known
}

// lockTTLs returns the TTLs of the locks that were held in a run.
func lockTTLs(h *sim.History, v *sim.Verdict) []time.Duration {
	held := map[string]bool{}
	for i := range v.Leases {
		held[v.Leases[i].Key] = true
	}
	used := map[int64]bool{} // in milliseconds
	for i := range h.All {
		switch e := &h.All[i]; {
		case e.Kind == history.Granted, e.Kind == history.Extended:
			used[int64(e.Nth)] = true
		case e.Kind == history.Executed && held[h.Text(e.Key)]:
			used[(e.Value*1e6-e.Local+999_999)/1e6] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(v.TTLs), func(ttl time.Duration) bool { return !used[ttl.Milliseconds()] })
}

// likelyTTLs returns the TTLs of keys that were set as locks are, for code that has not named its lock. The guess
// decides only the time scale of the scenarios, never a verdict.
func likelyTTLs(v *sim.Verdict) []time.Duration {
	short := slices.DeleteFunc(slices.Clone(v.TTLs), func(ttl time.Duration) bool { return ttl > longestGuess })
	if marksWork := len(v.Leases) > 0; marksWork && len(short) == 0 {
		return v.TTLs
	}
	return short
}

func hasEvent(h *sim.History, kind history.EventKind) bool {
	return slices.ContainsFunc(h.All, func(e history.Event) bool { return e.Kind == kind })
}

// draw returns a scenario for the TTLs that the code has used so far.
func (c *check) draw(sp sim.Space, by space.Drawer) sim.Scenario {
	if len(c.ttls) > 0 {
		sp = sp.Fit(c.ttls...)
	}
	sc := space.Draw(sp, by)
	sc.Until = max(sc.Until, min(sc.Until*c.stretch(), scenario.MaxSpan))
	return sc
}

// stretch returns how many times as long as drawn a run is. Work may take many TTLs, so the runs grow for as long
// as all of them end before its write.
func (c *check) stretch() clock.Duration {
	const byChance, maxDoublings = 3, 6
	return 1 << min(max(c.coverage.cutOff-byChance, 0), maxDoublings)
}

// judgeSeed judges the scenario of a seed.
//
// In some scenarios p.Clock is a wall clock, which may be an hour off, so that the test's own checks can find bugs
// with timestamps. But p.Lock then uses it too, which it does not in production, and correct code that passes the
// deadline of a token to package context would be blamed. So a violation must recur with the lock's real clock.
func (c *check) judgeSeed(seed uint64) (sim.Scenario, *failure) {
	sc, f := c.judge(c.draw(c.sp, space.Seeded(seed)))
	underLock := c.code && f != nil && f.broken != nil && hasEvent(f.history, history.Wanted)
	readsWall := func(c scenario.Client) bool { return c.ProgramClock == scenario.Wall }
	if underLock && !f.ofTheLock() && slices.ContainsFunc(sc.Clients, readsWall) {
		return c.judge(c.draw(c.sp, bootClocks{space.Seeded(seed)}))
	}
	if f == nil && len(c.rules.LockKeys) > 0 && !c.rules.Correctness {
		if paused, ok := c.pausedBeforeReply(sc); ok {
			return c.judge(paused)
		}
	}
	return sc, f
}

// bootClocks draws for each client the clock that never jumps or stops.
type bootClocks struct{ space.Drawer }

func (d bootClocks) Int(label string, low, high int64) int64 {
	if strings.HasSuffix(label, ".lives") {
		return low
	}
	return d.Drawer.Int(label, low, high)
}
