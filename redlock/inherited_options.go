package redlock

// inheritFrom returns an option that takes over each setting of a single lock which makes a distributed lock safer, so
// that no safety is lost if an option is passed to the wrong constructor. It must come after the user's options.
//
// A single lock that has a default was not asked to be safer, so the distributed lock may lower that default.
func inheritFrom(single *config) Option {
	return func(c *config) {
		if single.factor != DefaultDriftPPB {
			c.factor = max(c.factor, single.factor)
		}
		if single.buffer != DefaultDriftBuffer {
			c.buffer = max(c.buffer, single.buffer)
		}
		if single.maxHold > 0 && (c.maxHold == 0 || single.maxHold < c.maxHold) {
			c.maxHold = single.maxHold
		}
		if single.restartWait.Wait > c.restartWait.Wait {
			c.restartWait = single.restartWait
		}
		c.minValidity = max(c.minValidity, single.minValidity)
		c.fencing = c.fencing || single.fencing
		c.runIDs = c.runIDs || single.runIDs
		if len(c.bad) == 0 { // the single locks often share their options, and one report is enough
			c.bad = append(c.bad, single.bad...)
		}
	}
}
