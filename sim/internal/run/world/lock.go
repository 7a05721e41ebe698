package world

import (
	"driftlock/redlock"
	"driftlock/sim/internal/run/flawed"
	"driftlock/sim/scenario"
	"fmt"
	"strconv"
	"time"
)

// Lock returns a new lock of package redlock, on the simulated servers and the client's clock. The simulator checks
// its invariants, such as mutual exclusion, without any assertion of yours:
//
//	err := redlock.Do(p.Context(), p.Lock(), "orders", 10*time.Second, work)
//
// The lock's drift factor, timeouts and retries come from the scenario, so by default they vary from run to run. Fix
// them with the methods of sim.Space, or override them with opts. Lock panics if an option is not valid or the
// scenario has no server.
//
// With the option sim.LockedBy, Lock returns your own lock instead, and ignores opts. Inside the function given to
// LockedBy it still returns Driftlock's lock, so that yours can wrap it.
func (p *Process) Lock(opts ...redlock.Option) redlock.Locker {
	if p.inLockedBy.Load() { // the simulator checks your own lock, which uses this one
		return p.locker(opts)
	}
	if p.w.locker == nil {
		return &witness{inner: p.locker(opts), p: p}
	}
	p.inLockedBy.Store(true)
	defer p.inLockedBy.Store(false)
	return p.Witness(p.w.locker(p))
}

// Witness wraps a lock that you have built yourself, so that the simulator checks its invariants as it does for
// [Process.Lock]. Use the result in place of l:
//
//	lock, err := redlock.Over(p.Transport(), redlock.WithClock(myClock))
//	if err != nil {
//		p.Fatalf("%v", err)
//		return
//	}
//	token, err := p.Witness(lock).Acquire(p.Context(), "k", 10*time.Second)
//
// By default such a lock is not checked, and a test that also marks no work gets the warning unjudged-lock. Two kinds
// of lock need no witness, although one does no harm: the result of Lock, and, in full simulation in sim.Service or a
// sweep, a lock of package redlock over go-redis clients for all servers.
//
// The lock or its transport may rewrite keys, for example by adding a prefix, as long as all clients do so in the
// same way. A lock that sends SET NX must use all servers and the scenario's timeouts, or it may fail the test
// although it is correct. The same can happen to a lock of package redlock with fencing tokens over several go-redis
// clients.
//
// # The lock's clock
//
// A lease lasts for as long as its token is valid on the lock's clock. The simulator calculates that time exactly for
// [Process.Clock], clock.Boottime, clockwork's real clock, and clock.Drifting over any of them.
//
// For any other clock, it first assumes that the clock runs as fast as the machine's. If the token has not been
// released by that assumed deadline, the simulator keeps asking the token whether it is valid, which calls the
// clock's Now from a timer. So a slow or frozen clock fails the test if it keeps a token valid after its keys have
// expired. A fast clock is not noticed: its token counts as valid until the assumed deadline, which can cause a false
// alarm.
//
// If a test holds a fake clock back on purpose, or if the clock's Now can block, pass the option
// simtest.AllowWarnings("unjudged-clock"). The token is then never asked, and its lease ends at the assumed deadline.
func (p *Process) Witness(l redlock.Locker) redlock.Locker {
	p.hasWitness.Store(true)
	return &witness{inner: l, p: p, isOwn: true}
}

// locker returns the lock that the scenario describes.
func (p *Process) locker(opts []redlock.Option) redlock.Locker {
	s := &p.w.Scenario.Lock
	if len(p.w.Scenario.Nodes) == 0 {
		const why = "p.Lock() needs a server, and the scenario has none"
		p.w.rules.Misused(why)
		panic("sim: " + why)
	}
	if s.Kind == scenario.KindFlawed {
		return p.flawed()
	}
	factor, _ := strconv.ParseFloat(s.Factor, 64) // Check has validated it
	all := []redlock.Option{
		redlock.WithClock(p.Clock()), redlock.WithRand(p.rand),
		redlock.WithClockDriftFactor(factor),
		redlock.WithClockDriftBuffer(time.Duration(s.Buffer)),
		redlock.WithNodeTimeout(time.Duration(s.NodeTimeout)),
		redlock.WithMinValidity(time.Duration(s.MinValidity)),
	}
	if s.MaxHold > 0 {
		all = append(all, redlock.WithMaxHold(time.Duration(s.MaxHold)))
	}
	if s.Fencing {
		all = append(all, redlock.WithFencing())
	}
	if s.Retry.Outage > 0 {
		all = append(all, redlock.WithOutageBudget(time.Duration(s.Retry.Outage)))
	}
	transport := p.Transport()
	if s.Retry.Default {
		transport = listener{transport.(driverTransport), p}
	} else {
		all = append(all, redlock.WithRetry(retryPolicy(s.Retry)))
	}
	l, err := redlock.Over(transport, append(all, opts...)...)
	if err != nil {
		panic(fmt.Sprintf("sim: the lock of %s: %v", p.name, err))
	}
	return l
}

// flawed returns a lock with the bugs that the scenario names.
func (p *Process) flawed() *flawed.Lock {
	l := &p.w.Scenario.Lock
	c := flawed.Config{
		Flaws: l.Flaws, Nodes: p.Transport().(flawed.Nodes), Clock: p.Clock(), Rand: p.rand, Tell: p,
		Buffer: time.Duration(l.Buffer), NodeTimeout: time.Duration(l.NodeTimeout), MinValidity: time.Duration(l.MinValidity),
		Retry: retryPolicy(l.Retry), Fencing: l.Fencing,
	}
	c.Factor, _ = scenario.FactorPPB(l.Factor) // Check has validated it
	return flawed.New(c)
}

func retryPolicy(r scenario.Retry) redlock.RetryPolicy {
	p := redlock.Between(r.Pauses())
	if r.Tries > 0 {
		p = p.Times(r.Tries)
	}
	return p
}
