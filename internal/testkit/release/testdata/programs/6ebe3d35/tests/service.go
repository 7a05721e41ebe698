// Package tests has what a user of 6ebe3d35 could write. This file is the code under test.
package tests

import (
	"time"

	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/simredis"
)

const ttl = 10 * time.Second

// hold takes the key "lease" once, and tells the test under some name for how long it trusts that key.
func hold(name string, trusted time.Duration) func(*sim.Process) {
	return func(p *sim.Process) {
		deadline := p.Clock().Now().Add(trusted)
		isSet := simredis.Client(p, "A").SetNX(p.Context(), "lease", p.Name(), ttl).Val()
		if isSet && p.Clock().Until(deadline) > 0 {
			p.Holds(name, deadline)
			p.Sleep(p.Clock().Until(deadline))
			p.Drops(name)
		}
	}
}

// injected builds a lock from the transport and the clock of a process.
func injected(p *sim.Process, options ...redlock.Option) redlock.Locker {
	lock, err := redlock.Over(p.Transport(), append(options, redlock.WithClock(p.Clock()))...)
	if err != nil {
		p.Fatalf("%v", err)
	}
	return lock
}

// use holds a lock for as long as its token is valid.
func use(p *sim.Process, lock redlock.Locker) {
	token, err := lock.Acquire(p.Context(), "job", ttl)
	if err != nil {
		return
	}
	p.Sleep(token.Remaining())
	lock.Release(p.Context(), "job", token)
}
