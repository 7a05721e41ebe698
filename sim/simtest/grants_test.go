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

// The verdict compares a lease with the life of its key. If it misses the grant, it checks nothing, or takes the key to have
// been free until a restart of the server shows it.
func TestServerRecordsEachGrant(t *testing.T) {
	for name, options := range map[string][]redlock.Option{"plain": nil, "fenced": {redlock.WithFencing()}} {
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

// A server that refuses a fencing token as too low leaves no event. Its answer still counts for the quorum of a refusal.
func TestOwnFencedLockRaisesNoAlarm(t *testing.T) {
	machines.Need(t)
	simtest.Check(t, sim.Service().Nodes(3, 3).Durable(), func(p *sim.Process) {
		var nodes []redlock.Node
		for _, client := range simredis.Clients(p) {
			nodes = append(nodes, redlock.RedisNode(client))
		}
		own, _ := redlock.New(nodes, redlock.WithFencing(), redlock.WithClock(p.Clock()))
		defer own.Close()
		lock := p.Witness(own)
		for n := 0; n < 8 && p.Sleep(time.Second) == nil; n++ {
			if token, err := lock.TryAcquire(p.Context(), "k", 5*time.Second); err == nil {
				p.Sleep(time.Second)
				_ = lock.Release(p.Context(), "k", token) // the key expires anyway
			}
		}
	}, simtest.Control(false))
}
