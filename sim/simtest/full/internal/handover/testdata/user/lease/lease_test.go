package lease

import (
	"context"
	"fmt"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
	_ "driftlock/sim/simtest/full"
)

func export(t *testing.T, allowance time.Duration) {
	simtest.Check(t, sim.Service().Drift(2000*clock.PPM), func(p *sim.Process) {
		if !simtest.OnMachines() {
			fmt.Println("the workload runs without machines")
		}
		ctx, cancel := context.WithTimeout(p.Context(), 10*time.Second-allowance)
		defer cancel()
		if simredis.Client(p, "A").SetNX(ctx, "lock", p.Name(), 10*time.Second).Val() && ctx.Err() == nil {
			defer p.Critical("export")()
			<-ctx.Done()
		}
	})
}

// The allowance covers a fast server, but not a slow holder as well.
func TestTight(t *testing.T) { export(t, 30*time.Millisecond) }

func TestSafe(t *testing.T) { export(t, 300*time.Millisecond) }

func TestNoDeadline(t *testing.T) {
	simtest.Check(t, sim.Service(), func(p *sim.Process) {
		if simredis.Client(p, "A").SetNX(p.Context(), "lock", p.Name(), time.Minute).Val() {
			defer p.Critical("export")()
			time.Sleep(40 * time.Second)
		}
	})
}

func TestOrdinary(t *testing.T) {}

func TestPreempted(t *testing.T) {
	simtest.Check(t, sim.Service(), func(p *sim.Process) {
		count := 0
		send := sender(&count)
		go send()
		go send()
		if p.Sleep(time.Second); count > 1 {
			p.Fatalf("sent %d times", count)
		}
	})
}

func TestThroughT(t *testing.T) {
	simtest.Check(t, sim.Service(), func(*sim.Process) { t.Error("wrong") })
}

func TestContextOfT(t *testing.T) {
	simtest.Check(t, sim.Service(), func(p *sim.Process) {
		for rdb := simredis.Client(p, "A"); t.Context().Err() == nil; time.Sleep(time.Second) {
			rdb.Ping(t.Context())
		}
	})
}
