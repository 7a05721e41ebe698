package simlock

import (
	"fmt"
	"sync/atomic"
	"time"

	"driftlock/sim"
	"driftlock/sim/scenario"
)

// A script gives each client a role with fixed times, and has no faults but its own. So it knows when the lock is free
// and how long a call may take. Roles begin at oneTTL, when all clients have connected.
type script struct {
	length percent
	faults []scenario.Fault
	roles  []role // of c1, c2 and so on
}

type role func(*client)

// takeover is how long it may take to get a lock whose holder has stopped.
const takeover = 4 * oneTTL

// scriptScenarios is small, because the runs of a script differ only in random numbers and in the order of goroutines.
const scriptScenarios = 8

func (l Lock) scripted(s script) experiment {
	play := func(c *client) {
		for i, role := range s.roles {
			if c.p.Client() == fmt.Sprint("c", i+1) && c.at(oneTTL) {
				role(c)
			}
		}
	}
	space := l.scriptedSpace(len(s.roles), s.length, s.faults)
	return experiment{space: space, workload: l.workload(play), scenarios: scriptScenarios}
}

// withFaults adds faults under which calls may fail or block. How the lock retries then is left to the other properties.
func (e experiment) withFaults(add func(*sim.Scenario)) experiment {
	e.space, e.allowsFailedCalls = e.space.Edit(add), true
	return e
}

// at waits for an instant of the script, and reports whether the program goes on.
func (c *client) at(instant percent) bool { return c.sleepFor(c.until(instant)) }

func (c *client) until(instant percent) time.Duration {
	return c.lock.duration(instant) - c.p.TrueTime()
}

// withFreeLock takes a lock that must be free, uses it and releases it. When ends the message of a failure.
func (c *client) withFreeLock(when string, use func(*holding)) {
	h, err := c.acquire(oneTTL / 4)
	if err != nil {
		c.fail("a free lock is refused %s: %v", when, err)
		return
	}
	use(h)
	h.release()
}

// mustTakeOver takes a lock whose holder has stopped, and releases it.
func (c *client) mustTakeOver(when string) {
	h, err := c.insist(takeover)
	if err != nil {
		c.fail("the lock is still refused %v %s: %v", c.lock.duration(takeover), when, err)
		return
	}
	h.release()
}

const twoHolders = "two holders %s: %s is granted the lock while %s holds it"

// keepAlone is keep, and fails the run if another caller is in keepAlone too. It marks no critical section, because the search
// would add faults to measure its margin.
func (h *holding) keepAlone(d percent, when string) bool {
	return h.keepAloneFor(h.lock.duration(d), when)
}

func (h *holding) keepAloneFor(d time.Duration, when string) bool {
	if !h.isValid() {
		return false
	}
	holder := h.soleHolder()
	if other := holder.Swap(h); other != nil {
		h.fail(twoHolders, when, h.caller, other.caller)
	}
	defer holder.Store(nil)
	return h.keep(d)
}

// soleHolder has the lease that is in keepAlone, or nil.
func (c *client) soleHolder() *atomic.Pointer[holding] {
	return sim.Shared(c.p, "simlock holder", func() *atomic.Pointer[holding] { return new(atomic.Pointer[holding]) })
}

// compete asks for the lock until an instant, and holds it briefly each time that it is granted.
func (c *client) compete(until percent, when string) {
	for c.until(until) > 0 && c.isRunning() {
		if h, err := c.acquire(oneTTL / 10); err == nil {
			h.keepAlone(oneTTL/20, when)
			h.release()
		}
		c.sleep(oneTTL / 7)
	}
}

// ask makes one call for the lock, and gives back what it gets.
func (c *client) ask(wait percent) error {
	h, err := c.acquire(wait)
	if err == nil {
		h.release()
	}
	return err
}

// keeping returns the use of a lease that keeps it for some time, or for as long as it can.
func keeping(d percent) func(*holding) {
	return func(h *holding) { h.keep(h.lock.duration(d)) }
}

// holder returns the role that takes the lock first, and keeps it for some time.
func holder(d percent) role {
	return func(c *client) { c.withFreeLock("at first", keeping(d)) }
}
