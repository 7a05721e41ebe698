package tests

import (
	"context"
	"crypto/rand"
	"errors"
	"time"

	"driftlock/sim"
	"driftlock/sim/simlock"
	"driftlock/sim/simredis"
)

const ttl = 10 * time.Second

// hold takes the key "lease" once, and tells the test under another name, or the same, for how long it trusts that key.
func hold(p *sim.Process, name string, trusted time.Duration) {
	deadline := p.Clock().Now().Add(trusted)
	isSet := simredis.Client(p, "A").SetNX(p.Context(), "lease", p.Name(), ttl).Val()
	if isSet && p.Clock().Until(deadline) > 0 {
		p.Holds(name, deadline)
		p.Sleep(p.Clock().Until(deadline))
		p.Drops(name)
	}
}

const release = `if redis.call("GET", KEYS[1]) == ARGV[1] then return redis.call("DEL", KEYS[1]) end return 0`

// lock is a lock on one server. If it counts its validity from the reply, a pause inside Acquire breaks it.
func lock(countsFromReply bool) simlock.Lock {
	return simlock.Lock{Open: func(p *sim.Process, ttl time.Duration) (simlock.Client, error) {
		rdb := simredis.Client(p, "A")
		return simlock.Client{Acquire: func(ctx context.Context) (simlock.Lease, error) {
			owner, start := rand.Text(), time.Now()
			if !rdb.SetNX(ctx, "lock", owner, ttl).Val() {
				return simlock.Lease{}, errors.New("the lock is taken")
			}
			if countsFromReply {
				start = time.Now()
			}
			return simlock.Lease{
				Deadline: func() time.Time { return start.Add(ttl / 2) },
				Release:  func(ctx context.Context) error { return rdb.Eval(ctx, release, []string{"lock"}, owner).Err() },
			}, nil
		}}, nil
	}}
}
