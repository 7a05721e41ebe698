package simlock

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"driftlock/sim"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/simtest"
)

// This file has the experiments in which the search chooses the faults. Any call may fail in them.

// fewScenarios is the number of random scenarios for a workload that is there for the aimed faults.
const fewScenarios = 30

func exclusion(l Lock) []experiment {
	sp := l.faultySpace().Without("silence")
	if l.Session && l.NoticesWithin > 0 { // any fault of a connection may end the lock unnoticed
		sp = l.baseSpace().Calm().Durable().With("delay").With("death").With("restart")
	}
	sp = sp.Clients(2, 2) // further rivals are goroutines
	sequential := sp.Length(6 * l.TTL).Without("preempt").Without("tick")
	return []experiment{
		{space: sequential, workload: l.workload(holdAfterRelease), scenarios: fewScenarios},
		{space: sequential, workload: l.workload(holdAfterRefusal), scenarios: fewScenarios},
		{space: sp.Length(3 * l.TTL), workload: l.workload(drawnActions)},
	}
}

// aimedDelay is by how much the search makes a request late.
const aimedDelay = 3 * oneTTL

// holdAfterRelease lets c1 hold the lock against a rival at the time when a late release of its earlier lease arrives.
// Drawn actions rarely bring those three together.
func holdAfterRelease(c *client) {
	if c.p.Client() != "c1" {
		c.sleep(aimedDelay - oneTTL/10)
		c.useLock(oneTTL, oneTTL/10)
		return
	}
	again := time.Now().Add(c.lock.duration(aimedDelay - oneTTL/4))
	c.useLock(oneTTL, promptly)
	c.sleepFor(time.Until(again))
	c.useLock(oneTTL, 3*oneTTL/2)
}

// holdAfterRefusal is the same for the late clean-up of an attempt that was refused.
func holdAfterRefusal(c *client) {
	if c.p.Client() == "c1" {
		c.sleep(oneTTL / 20)
		c.useLock(aimedDelay, aimedDelay+oneTTL)
		return
	}
	c.useLock(oneTTL, oneTTL/10)
	c.sleep(aimedDelay)
	c.useLock(oneTTL, oneTTL/10)
}

func drawnActions(c *client) {
	simtest.Repeat(c.p, map[string]func(){
		"try":        func() { c.useLock(oneTTL/20, oneTTL/10) },
		"work long":  func() { c.useLock(oneTTL, 3*oneTTL/2) },
		"goroutines": func() { together(2, func() { c.useLock(oneTTL/4, oneTTL/10) }) },
	})
}

// useLock waits for the lock, works, and releases it.
func (c *client) useLock(wait, work percent) {
	if h, err := c.insist(wait); err == nil {
		h.firstTTLOnly = c.lock.promisesOnlyTTL()
		h.work(0, c.lock.duration(work))
		h.release()
	}
}

// lossNoticed lets each holder begin its section NoticesWithin after its grant. So two sections overlap exactly if the
// earlier holder has trusted its lock for longer than that after the rival's grant.
func lossNoticed(l Lock) []experiment {
	delay := l.NoticesWithin + l.NoticesWithin/1_000_000*time.Duration(l.driftApartPPM())
	work := 3*l.TTL + delay
	sp := l.faultySpace().Clients(2, 2).Without("silence").Length(2 * (delay + work))
	if delay >= l.TTL { // a pause excuses a section for only one TTL
		sp = sp.Without("pause")
	}
	wait := percent((delay + work) / l.duration(1))
	return []experiment{{space: sp, workload: l.workload(func(c *client) {
		if h, err := c.insist(wait + oneTTL); err == nil {
			h.work(delay, work)
			h.release()
		}
	})}}
}

// recoveryTime is for how long a lock may refuse its clients when the faults are over.
func (l Lock) recoveryTime() time.Duration { return max(12*l.TTL, time.Minute) }

// freeAfterFaults requires a grant in the recovery period, for each client that is up then.
func freeAfterFaults(l Lock) []experiment {
	sp := l.faultySpace().Length(4 * l.TTL).Recovery(l.recoveryTime())
	if l.Session { // the server keeps the lock of a silent connection
		sp = sp.Without("silence")
	}
	return []experiment{{space: sp, workload: l.workload(func(c *client) {
		var state recovery
		var group sync.WaitGroup
		defer group.Wait()
		group.Go(func() { c.useUntilRecovered(&state) })
		if c.awaitRecoveryPeriod() {
			c.p.Eventually("a free lock is granted", func() error { return state.check(c.p) })
		}
	})}}
}

// A recovery is what a client's calls in the recovery period have come to.
type recovery struct{ last atomic.Pointer[error] }

func (r *recovery) check(p *sim.Process) error {
	switch err := r.last.Load(); {
	case err == nil:
		return fmt.Errorf("a call of %s has not returned", p.Client())
	case *err != nil:
		return fmt.Errorf("%s is still refused: %w", p.Client(), *err)
	}
	return nil
}

func (c *client) useUntilRecovered(state *recovery) {
	for _, work := range []percent{oneTTL * 6 / 10, oneTTL / 10} {
		if h, err := c.insist(oneTTL); err == nil {
			h.keep(c.lock.duration(work))
			h.release()
		}
	}
	c.awaitRecoveryPeriod()
	for c.backOff() {
		h, err := c.acquire(takeover)
		if err == nil {
			h.release()
		}
		state.last.Store(&err)
		if err == nil {
			return
		}
	}
}

// awaitRecoveryPeriod waits until the faults are over, and reports whether the program goes on.
func (c *client) awaitRecoveryPeriod() bool {
	begins := time.Duration(rules.RecoveryFrom(c.p.Scenario()))
	for c.isRunning() && c.p.TrueTime() <= begins {
		c.sleepFor(begins - c.p.TrueTime() + c.lock.duration(promptly))
	}
	return c.isRunning()
}
