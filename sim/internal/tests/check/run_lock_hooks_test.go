package check_test

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"driftlock/internal/simhook"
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

// TestSavedFailureAtTheLocksSET: an earlier release saved each file with that go-redis. Its fault is aimed at a SET, so it
// would miss if the lock sent a script instead.
func TestSavedFailureAtTheLocksSET(t *testing.T) {
	machines.Need(t)
	for _, file := range []string{"testdata/lock-set/go-redis-9.17.json", "testdata/lock-set/go-redis-9.23.json"} {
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
