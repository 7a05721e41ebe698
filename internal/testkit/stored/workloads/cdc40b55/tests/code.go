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

// hold takes the key "lease" once, and trusts it for a time.
func hold(trusted time.Duration) sim.Workload {
	return func(p *sim.Process) {
		deadline := p.Clock().Now().Add(trusted)
		isSet := simredis.Client(p, "A").SetNX(p.Context(), "lease", p.Name(), ttl).Val()
		if isSet && p.Clock().Until(deadline) > 0 {
			p.Holds("lease", deadline)
			p.Sleep(p.Clock().Until(deadline))
			p.Drops("lease")
		}
	}
}

// work takes the key "lock:job" again and again. If it deletes the key, that may be another client's by then.
func work(deletes bool) sim.Workload {
	return func(p *sim.Process) {
		rdb := simredis.Client(p, "A")
		for p.Context().Err() == nil {
			if rdb.SetNX(p.Context(), "lock:job", p.Name(), ttl).Val() {
				p.Sleep(time.Second)
				if deletes {
					rdb.Del(p.Context(), "lock:job")
				}
			}
			p.Sleep(3 * time.Second)
		}
	}
}

const release = `if redis.call("GET", KEYS[1]) == ARGV[1] then return redis.call("DEL", KEYS[1]) end return 0`

// lock is a lock on one server. If the owner is the client's name, a late release deletes the key of that client's next lease.
func lock(ownerIsName bool) simlock.Lock {
	return simlock.Lock{Open: func(p *sim.Process, ttl time.Duration) (simlock.Client, error) {
		rdb := simredis.Client(p, "A")
		return simlock.Client{Acquire: func(ctx context.Context) (simlock.Lease, error) {
			owner, start := rand.Text(), time.Now()
			if ownerIsName {
				owner = p.Name()
			}
			if !rdb.SetNX(ctx, "lock", owner, ttl).Val() {
				return simlock.Lease{}, errors.New("the lock is taken")
			}
			return simlock.Lease{
				Deadline: func() time.Time { return start.Add(ttl / 2) },
				Release:  func(ctx context.Context) error { return rdb.Eval(ctx, release, []string{"lock"}, owner).Err() },
			}, nil
		}}, nil
	}}
}
