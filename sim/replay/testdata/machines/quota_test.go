package service

import (
	"sync"
	"sync/atomic"
	"testing"

	"driftlock/sim"
	"driftlock/sim/simtest"
)

func TestQuota(t *testing.T) {
	simtest.Check(t, sim.Service().Nodes(0, 0), func(p *sim.Process) {
		var q quota
		var taken atomic.Int32
		var both sync.WaitGroup
		for range 2 {
			both.Go(func() {
				if q.take() && taken.Add(1) > 1 {
					p.Fatalf("taken twice")
				}
			})
		}
		both.Wait()
	})
}
