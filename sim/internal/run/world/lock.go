package world

import (
	"fmt"
	"strconv"
	"time"

	"driftlock/internal/lock/defaults"
	"driftlock/redlock"
	"driftlock/sim/internal/run/buggylock"
	"driftlock/sim/scenario"
)

// Lock is documented in package sim.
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

// Witness is documented in package sim.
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
		redlock.WithMinValidity(time.Duration(s.MinValidity)),
	}
	if s.NodeTimeout > 0 {
		all = append(all, redlock.WithNodeTimeout(time.Duration(s.NodeTimeout)))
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
	transport := p.w.driver.Transport(p)
	if s.Retry.Default {
		transport = listener{transport, p}
	}
	switch r := s.Retry; {
	case !r.Default || r.Min > 0 || r.Max > 0:
		all = append(all, redlock.WithRetry(retryPolicy(r)))
	case r.Tries > 0:
		all = append(all, redlock.WithRetry(redlock.Backoff(defaults.ShortestBackoff, defaults.LongestBackoff).Times(r.Tries)))
	}
	l, err := redlock.Over(transport, append(all, opts...)...)
	if err != nil {
		panic(fmt.Sprintf("sim: the lock of %s: %v", p.name, err))
	}
	return l
}

// flawed returns a lock with the bugs that the scenario names.
func (p *Process) flawed() *buggylock.Lock {
	l := &p.w.Scenario.Lock
	c := buggylock.Config{
		Flaws: l.Flaws, Nodes: p.w.driver.Transport(p).(buggylock.Nodes), Clock: p.Clock(), Rand: p.rand, Believer: p,
		Buffer: time.Duration(l.Buffer), MinValidity: time.Duration(l.MinValidity),
		NodeTimeout: time.Duration(l.NodeTimeoutFor(l.TTL)), Retry: retryPolicy(l.Retry), Fencing: l.Fencing,
	}
	c.Factor, _ = scenario.FactorPPB(l.Factor) // Check has validated it
	return buggylock.New(c)
}

func retryPolicy(r scenario.Retry) redlock.RetryPolicy {
	p := redlock.Between(r.Pauses())
	if r.Tries > 0 {
		p = p.Times(r.Tries)
	}
	return p
}
