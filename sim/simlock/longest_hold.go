package simlock

// longestHold keeps one lease for twenty TTLs, without a fault. It finds a watchdog that stops after some number of
// renewals and does not tell the holder. A lock may limit the length of a hold, so the lease may end at any time, but
// its holder must learn of that within NoticesWithin.
//
// A key that has expired stays free, so c2 asks only once, and as late as it can. That keeps the run short even for a lock
// that polls. The call waits for some TTLs, because some locks take a lease over only after watching it for a TTL.
func (l Lock) longestHold() experiment {
	const held, wait, when = 20 * oneTTL, 3 * oneTTL, "during a hold of twenty TTLs"
	const asks = oneTTL + held - wait - quarterTTL
	toNotice := min(percent(l.NoticesWithin/l.duration(1))+1, held) // even with Never, AutoRenews promises no silent end
	owner := func(c *client) {
		if h, err := c.acquire(quarterTTL); err == nil {
			h.keepAlone(held+toNotice, when)
			h.release()
		}
	}
	rival := func(c *client) {
		if !c.at(asks) || c.soleHolder().Load() == nil {
			return
		}
		h, err := c.insist(wait)
		if err != nil {
			return
		}
		c.sleep(toNotice)
		if other := c.soleHolder().Load(); other != nil {
			c.fail(twoHolders, when, h.caller, other.caller)
		}
		h.release()
	}
	e := l.scripted(script{length: held + toNotice + 2*oneTTL, roles: []role{owner, rival}})
	e.scenarios, e.allowsFailedCalls, e.overlapsAll = 2, true, true
	return e
}
