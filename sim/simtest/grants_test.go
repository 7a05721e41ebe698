package simtest_test

import (
	"slices"
	"testing"
	"time"

	"driftlock/internal/testkit/machines"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/history"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
)

var redlockVariants = map[string][]redlock.Option{"plain": nil, "fenced": {redlock.WithFencing()}}

// The verdict compares a lease with the life of its key. If it misses the grant, it checks nothing, or takes the key to have
// been free until a restart of the server shows it.
func TestServerRecordsEachGrant(t *testing.T) {
	for name, options := range redlockVariants {
		runner := sim.NewRunner(simtest.InBubble(t), sim.Do(func(p *sim.Process) {
			lock := redlock.NewLock(simredis.Client(p, "A"), options...)
			defer lock.Close()
			_, _ = lock.Acquire(p.Context(), "k", 10*time.Second) // the history has the result
		}))
		defer runner.Close()
		sc := sim.Generate(sim.Service().Clients(1, 1), 1)
		sc.Faults, sc.Aimed, sc.Network.Cuts = nil, nil, nil
		h, err := runner.Run(sc)
		if err != nil {
			t.Fatal(err)
		}
		isGrant := func(e history.Event) bool {
			return e.Kind == history.Executed && e.Op == redlock.OpAcquire && e.Status == redlock.Done
		}
		if !slices.ContainsFunc(h.All, isGrant) {
			t.Errorf("the history lacks the grant of the %s lock", name)
		}
	}
}

// A server that refuses a fencing token as too low leaves no event, and the scenario does not know the lock's timeouts.
func TestWitnessedRedlockRaisesNoAlarm(t *testing.T) {
	machines.Need(t)
	for name, options := range redlockVariants {
		t.Run(name, func(t *testing.T) {
			simtest.Check(t, sim.Service().Nodes(3, 3).Durable(), usesWitnessedRedlock(options), simtest.Control(false))
		})
	}
}

func usesWitnessedRedlock(options []redlock.Option) func(*sim.Process) {
	const key = "a key with a name so long that the trace has to shorten it"
	return func(p *sim.Process) {
		var nodes []redlock.Node
		for _, client := range simredis.Clients(p) {
			nodes = append(nodes, redlock.RedisNode(client))
		}
		own, _ := redlock.New(nodes, append(options, redlock.WithClock(p.Clock()))...)
		defer own.Close()
		lock := p.Witness(own)
		for n := 0; n < 8 && p.Sleep(time.Second) == nil; n++ {
			if token, err := lock.TryAcquire(p.Context(), key, 5*time.Second); err == nil {
				p.Sleep(time.Second)
				_ = lock.Release(p.Context(), key, token) // the key expires anyway
			}
		}
	}
}
