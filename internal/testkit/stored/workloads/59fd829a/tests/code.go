package tests

import (
	"context"
	"time"

	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/simredis"
)

const ttl, ms = 5 * time.Second, time.Millisecond

// hold takes the key "k" once, and trusts it for a time by the clock that now reads.
func hold(trusted time.Duration, now func(*sim.Process) time.Time) sim.Workload {
	return func(p *sim.Process) {
		rdb := simredis.Client(p, "A")
		deadline := now(p).Add(trusted)
		if rdb.SetNX(p.Context(), "k", p.Name(), ttl).Val() && now(p).Before(deadline) {
			p.Holds("k", deadline)
			defer p.Drops("k")
			p.Sleep(deadline.Sub(now(p)))
		}
	}
}

func injectedTime(p *sim.Process) time.Time { return p.Clock().Now() }

// pay updates a balance under the lock. Without fencing, a paused holder writes too late.
func pay(isFenced bool) sim.Workload {
	return func(p *sim.Process) {
		lock, balance := p.Lock(redlock.WithFencing()), p.Resource("balance")
		redlock.Do(p.Context(), lock, "wallet", ttl, func(ctx context.Context, token redlock.Token) error {
			if !isFenced {
				return balance.Write(ctx)
			}
			fence, _ := token.Fence()
			return balance.WriteFenced(ctx, fence)
		})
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

// onClock returns a lock whose clock runs at a share of the machine's speed.
func onClock(percent int64) func(*sim.Process) redlock.Locker {
	return func(p *sim.Process) redlock.Locker {
		lock, err := redlock.Over(p.Transport(), redlock.WithClock(clock.Drifting(p.Clock(), clock.Ratio(percent, 100))))
		if err != nil {
			panic(err)
		}
		return lock
	}
}
