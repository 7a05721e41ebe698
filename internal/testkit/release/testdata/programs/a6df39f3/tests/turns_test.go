package tests

// In these tests a lock with WithTurns shares a key with a process of a6df39f3, which the test plays.

import (
	"context"
	"fmt"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/scenario"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"

	"github.com/redis/go-redis/v9"
)

// What a6df39f3 publishes on the shard channel that has the name of the key.
const (
	released   = ""
	pleaFormat = "waited %d needs %d db %d" // the durations are nanoseconds
)

// beside runs a test with a lock in database 0, and with a client of the same server for the other process.
func beside(t *testing.T, test func(p *sim.Process, lock *redlock.Lock, other *redis.Client)) {
	hasEnded := false
	_, err := sim.Run(scenario.Plain(1, 1), simtest.InBubble(t), sim.Do(func(p *sim.Process) {
		lock := redlock.NewLock(simredis.Client(p, "A"), redlock.WithTurns()) // on p.Clock() it would only poll
		defer lock.Close()
		test(p, lock, simredis.Client(p, "A"))
		hasEnded = true
	}))
	if err != nil || !hasEnded {
		t.Fatalf("the test has not reached its end: %v", err)
	}
}

func TestCorrectOnMachinesPleaCountsInItsDatabase(t *testing.T) {
	const needs = 200 * ms
	beside(t, func(p *sim.Process, lock *redlock.Lock, other *redis.Client) {
		timeToLock := func() time.Duration {
			began := p.Clock().Now()
			err := redlock.Do(p.Context(), lock, "k", ttl, func(context.Context, redlock.Token) error { return nil })
			if err != nil {
				t.Error(err)
			}
			return p.Clock().Since(began)
		}
		afterPlea := func(db int) time.Duration {
			other.SPublish(p.Context(), "k", fmt.Sprintf(pleaFormat, 2*time.Second, needs, db))
			other.SPublish(p.Context(), "k", released)
			p.Sleep(10 * ms)
			return timeToLock()
		}
		for range 2 { // the lock listens for a key that it uses
			timeToLock()
			p.Sleep(100 * ms)
		}
		if foreign, own := afterPlea(1), afterPlea(0); foreign >= needs/2 || own < needs/2 {
			t.Errorf("a call takes %v after a plea for another database, and %v after one for its own", foreign, own)
		}
	})
}

func TestCorrectOnMachinesPleaNamesItsDatabase(t *testing.T) {
	beside(t, func(p *sim.Process, lock *redlock.Lock, other *redis.Client) {
		const losesFor = 3 * time.Second
		ctx, cancel := clock.WithTimeout(p.Context(), p.Clock(), losesFor)
		defer cancel()
		other.Set(ctx, "k", "the other process", time.Minute)
		channel := other.SSubscribe(ctx, "k")
		defer channel.Close()
		messages := channel.Channel()
		p.Go(func(*sim.Process) { lock.Acquire(ctx, "k", ttl) })

		for p.Sleep(100*ms) == nil && ctx.Err() == nil {
			other.SPublish(ctx, "k", released) // and the other process wins each race
			for len(messages) > 0 {
				text := (<-messages).Payload
				if text == released {
					continue
				}
				var waited, needs, db int64
				if _, err := fmt.Sscanf(text, pleaFormat, &waited, &needs, &db); err != nil || db != 0 {
					t.Errorf("a6df39f3 misreads the plea %q: database %d, error %v", text, db, err)
				}
				return
			}
		}
		t.Errorf("the lock has lost for %v without a plea", losesFor)
	})
}
