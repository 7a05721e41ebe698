package tests

import (
	"errors"
	"net"
	"syscall"
	"testing"
	"time"

	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"

	"github.com/redis/go-redis/v9"
)

// Tests are those that fail with the files in testdata.
var Tests = []testing.InternalTest{
	{Name: "TestBuggyOnMachinesRefusedDial", F: TestBuggyOnMachinesRefusedDial},
	{Name: "TestBuggyOnMachinesWaiter", F: TestBuggyOnMachinesWaiter},
	{Name: "TestBuggyOutage", F: TestBuggyOutage},
}

// The client that waits subscribes to releases, and makes an extra attempt.
func TestBuggyOnMachinesWaiter(t *testing.T) {
	simtest.Check(t, sim.Service(), func(p *sim.Process) {
		lock := redlock.NewLock(redis.NewClient(&redis.Options{Addr: "A:6379"}))
		defer lock.Close()
		writeUnfenced(p, lock)
	}, simtest.ForCorrectness())
}

// The client takes a refused dial for a fatal error.
func TestBuggyOnMachinesRefusedDial(t *testing.T) {
	simtest.Check(t, sim.Service(), func(p *sim.Process) {
		rdb := redis.NewClient(&redis.Options{Addr: "A:6379"})
		defer rdb.Close()
		err := rdb.Get(p.Context(), "k").Err()
		if _, isOfNetwork := errors.AsType[*net.OpError](err); isOfNetwork && errors.Is(err, syscall.ECONNREFUSED) {
			p.Fatalf("the dial was refused")
		}
	})
}

// The client works without the lock if Redis can't be reached.
func TestBuggyOutage(t *testing.T) {
	simtest.Check(t, sim.Service(), func(p *sim.Process) {
		isGranted, err := simredis.Client(p, "A").SetNX(p.Context(), "lock", p.Name(), time.Minute).Result()
		if isGranted || err != nil && p.Context().Err() == nil {
			defer p.Critical("job")()
			p.Sleep(3 * time.Second)
		}
	})
}
