package invariants

import (
	"cmp"

	"driftlock/sim/scenario"
)

// What follows from a redlock that has no witness.

// noteUnwitnessed notes the tokens that are no leases. Two of them may be valid at once without a violation: a job can
// end early and let its key expire, and two locks can have different prefixes.
//
// Deterministic: the order does not show, because it keeps the least key.
func noteUnwitnessed(c *Checker) {
	for value, key := range c.h.Tokens().Unwitnessed {
		owner := c.h.Number(value) // 0 if no server has seen the value; a closed history adds no text
		if owner != 0 {
			a := c.attempts.newestOf(owner)
			if a.hasWitness || c.owners[owner].lease > 0 {
				continue
			}
			a.finishedAt = scenario.Never // the attempt has succeeded, so its keys are not left over
		}
		c.unchecked.UnjudgedKey = min(key, cmp.Or(c.unchecked.UnjudgedKey, key))
	}
}
