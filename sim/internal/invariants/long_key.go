package invariants

import (
	"slices"
	"time"

	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/scenario"
)

// longKeyFactor is how many times the TTL of the scenario a key must last to be a mistake. A wrong unit gives 1,000 times.
const longKeyFactor = 100

func (m *machines) isLong(ttl int64) bool { return ttl/longKeyFactor >= int64(m.sc.Lock.TTL) }

// noteLongKey notes the first named key with such a TTL under which its client does marked work. A key that gets that TTL
// only after the work is no mistake: it has become the mark of a finished job.
func noteLongKey(c *Checker) {
	for i := range c.KeyLifetimes {
		b := &c.KeyLifetimes[i]
		if !c.isLong(b.longestTTL) || !c.lockKeys.isNamed(b.set.Key) {
			continue
		}
		holder, until := c.keyLog.origin(b).Client, min(b.To, nextNamedKey(c, i))
		isUnder := func(e *history.Event) bool { return e.Client == holder && b.From <= e.At && e.At < until }
		hasSection := slices.ContainsFunc(c.sections, func(s Lease) bool { return isUnder(&s.grant) && b.longFrom < s.TrustEnds })
		hasWrite := slices.ContainsFunc(c.writes, func(w write) bool { return isUnder(w.Event) && b.longFrom < w.At })
		if hasSection || hasWrite {
			c.unchecked.LongKey = event.LongKey{Name: b.Key, TTL: time.Duration(b.longestTTL)}
			return
		}
	}
}

// nextNamedKey returns when the nth key's client next sets another named key, or Never. Its later work rests on that key.
func nextNamedKey(c *Checker, n int) int64 {
	b, client := &c.KeyLifetimes[n], c.keyLog.origin(&c.KeyLifetimes[n]).Client
	for i := n + 1; i < len(c.KeyLifetimes); i++ {
		next := &c.KeyLifetimes[i]
		if next.Key != b.Key && c.keyLog.origin(next).Client == client && c.lockKeys.isNamed(next.set.Key) {
			return next.From
		}
	}
	return scenario.Never
}
