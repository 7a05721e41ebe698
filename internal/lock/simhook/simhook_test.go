package simhook_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"driftlock/internal/lock/simhook"
	"driftlock/internal/testkit/machines"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest"

	"github.com/redis/go-redis/v9"
)

func TestInSimulation(t *testing.T) {
	if simhook.InSimulation() {
		t.Error("real time counts as a simulation, so a lock would believe any reply")
	}
	synctest.Test(t, func(t *testing.T) {
		if !simhook.InSimulation() {
			t.Error("a bubble counts as real time")
		}
	})
}

// acquireFails reports whether an acquire ends with another error than a refusal. Its wrapper of the client hides whether
// maintenance notifications are off.
func acquireFails(p *sim.Process) bool {
	client := redis.NewClient(&redis.Options{Addr: "A:6379"})
	defer client.Close()
	lock := redlock.NewLock(struct{ redis.UniversalClient }{client})
	defer lock.Close()
	_, err := lock.TryAcquire(p.Context(), "k", 10*time.Second)
	return err != nil && !errors.Is(err, redlock.ErrLockAlreadyHeld)
}

// TestSavedFailureAtTheLocksSET: release 0dfaf381 saved each file with that go-redis. Its fault is aimed at a SET, so it
// would miss if the lock sent a script with a nonce.
func TestSavedFailureAtTheLocksSET(t *testing.T) {
	machines.Need(t)
	for _, file := range []string{"testdata/go-redis-9.17.json", "testdata/go-redis-9.23.json"} {
		sc, err := scenario.Load(file)
		if err != nil {
			t.Fatal(err)
		}
		var failed atomic.Bool
		_, err = sim.Run(sc, simtest.InBubble(t), sim.Do(func(p *sim.Process) {
			if acquireFails(p) {
				failed.Store(true)
			}
		}))
		if err != nil || !failed.Load() {
			t.Errorf("%s no longer fails; the run's error: %v", file, err)
		}
	}
}

// TestExtraAttemptDrawsNothing: the backoffs come from the same source as the owner values. So a failure that was saved
// without the attempt that follows a subscription would no longer recur.
func TestExtraAttemptDrawsNothing(t *testing.T) {
	machines.Need(t)
	var draws, attempts atomic.Uint64
	count := observer(func(e redlock.Event) {
		if e.Kind == redlock.Attempted {
			attempts.Add(1)
		}
	})
	_, err := sim.Run(scenario.Plain(1, 1), simtest.InBubble(t), sim.Do(func(p *sim.Process) {
		client := redis.NewClient(&redis.Options{Addr: "A:6379"})
		defer client.Close()
		client.Set(p.Context(), "k", "another holder", time.Minute)
		twice := redlock.WithRetry(redlock.Between(time.Second, time.Second).Times(2))
		lock := redlock.NewLock(client, twice, redlock.WithObserver(count), redlock.WithRand(func() uint64 { return draws.Add(1) }))
		defer lock.Close()
		lock.Acquire(p.Context(), "k", 10*time.Second)
	}))
	const drawsPerOwner = 2
	if err != nil || attempts.Load() != 3 || draws.Load() != 2*drawsPerOwner {
		t.Errorf("%d attempts have drawn %d numbers; the run's error: %v", attempts.Load(), draws.Load(), err)
	}
}

type observer func(redlock.Event)

func (o observer) Observe(_ context.Context, e redlock.Event) { o(e) }
