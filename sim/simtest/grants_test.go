package simtest_test

import (
	"slices"
	"testing"
	"time"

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
