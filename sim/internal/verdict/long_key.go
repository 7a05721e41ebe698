package verdict

import (
	"slices"
	"time"

	"driftlock/sim/internal/run/event"
	"driftlock/sim/internal/run/history"
)

// longKeyFactor is how many times the TTL of the scenario a key must last to be a mistake. A wrong unit gives 1,000 times.
const longKeyFactor = 100

// noteLongKey notes the first named key with such a TTL under which its client does marked work.
func (c *Checker) noteLongKey() {
	for i := range c.Blocks {
		b := &c.Blocks[i]
		if b.longest/longKeyFactor < int64(c.sc.Lock.TTL) || !c.isNamed(b.set.Key) {
			continue
		}
		holder := c.origin(b).Client
		isUnder := func(e *history.Event) bool { return e.Client == holder && b.From <= e.At && e.At < b.To }
		hasSection := slices.ContainsFunc(c.sections, func(s Lease) bool { return isUnder(&s.grant) })
		hasWrite := slices.ContainsFunc(c.writes, func(w write) bool { return isUnder(w.Event) })
		if hasSection || hasWrite {
			c.unchecked.LongKey = event.LongKey{Name: b.Key, TTL: time.Duration(b.longest)}
			return
		}
	}
}
