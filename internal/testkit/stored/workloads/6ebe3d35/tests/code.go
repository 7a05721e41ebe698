package tests

import (
	"time"

	"driftlock/redlock"
	"driftlock/sim"
)

const ttl = 10 * time.Second

// use holds a lock for as long as its token is valid.
func use(p *sim.Process, lock redlock.Locker) {
	token, err := lock.Acquire(p.Context(), "job", ttl)
	if err != nil {
		return
	}
	p.Sleep(token.Remaining())
	lock.Release(p.Context(), "job", token)
}
