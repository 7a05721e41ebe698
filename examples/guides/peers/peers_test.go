package peers

import (
	"context"
	"fmt"
	"os"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest"
	"driftlock/sim/tune"
	"driftlock/sim/tune/grid"

	"pgregory.net/rapid"
)

func election(allowance time.Duration) sim.Workload {
	return func(p *sim.Process) {
		peer := &Peer{
			Name:      p.Client(),
			Peers:     p.Peers(),
			Allowance: allowance,
			Clock:     p.Clock(),
			Transport: sim.OpenMailbox[Message](p, "election"),
			Disk:      sim.Shared(p, "disk of "+p.Client(), func() *Disk { return new(Disk) }),
			OnPromise: func(to string, until time.Time) { p.Promises("leader", to, until) },
			Lead: func(term context.Context) {
				defer p.Critical("leader")()
				<-term.Done()
			},
		}
		peer.Run(p.Context())
	}
}

var space = sim.Service().Nodes(0, 0).Clients(3, 3).TTL(Lease).Drift(1 * clock.Percent)

func oneLeader(t *testing.T, allowance time.Duration) {
	simtest.Property(t, func(rt *rapid.T) {
		simtest.Run(t, rt, simtest.Scenarios(space).Draw(rt, "scenario"), election(allowance))
	})
}

// To see the report: FAIL=1 go test -run TestNoAllowance -rapid.seed=1
func TestNoAllowance(t *testing.T) {
	if os.Getenv("FAIL") == "" {
		t.Skip("it is meant to fail: set FAIL=1 to see the report")
	}
	oneLeader(t, 0)
}

func TestAllowance(t *testing.T) { oneLeader(t, 100*time.Millisecond) }

func TestElection(t *testing.T) {
	simtest.Check(t, space, election(100*time.Millisecond), simtest.MinMargin(10*time.Millisecond))
}

func sweep(t *testing.T) *grid.Grid {
	allowance := tune.Vary("allowance", 10*time.Millisecond, 100*time.Millisecond, time.Second)
	result, err := tune.Experiment{
		Axes:     []tune.Dimension{allowance, tune.Drifts(1100*clock.PPM, 1*clock.Percent, 10*clock.Percent)},
		Workload: func(p *sim.Process, s tune.Setting) { election(allowance.In(s))(p) },
		Options:  []sim.Option{simtest.InBubble(t)},
	}.Margins(t.Context(), space)
	if err != nil {
		t.Fatal(err)
	}
	return result
}

func TestSweep(t *testing.T) { fmt.Print(sweep(t)) }

func TestProgressInPartition(t *testing.T) {
	sc := scenario.Plain(3, 0)
	sc.Partition([]string{"c1"}, []string{"c2", "c3"}, 10*time.Second, 0) // it never heals
	simtest.Run(t, nil, sc, func(p *sim.Process) {
		elected := sim.Shared(p, "last election", func() *time.Duration { return new(time.Duration) })
		p.Cleanup(func() {
			p.Assert("the majority elects a leader", *elected > 10*time.Second, "the last election was at %v", *elected)
		})
		runPeer(p, func() { *elected = p.TrueTime() })
	})
}

// runPeer runs a peer that calls onElected at the start of each of its terms.
func runPeer(p *sim.Process, onElected func()) {
	peer := &Peer{
		Name:      p.Client(),
		Peers:     p.Peers(),
		Clock:     p.Clock(),
		Transport: sim.OpenMailbox[Message](p, "election"),
		Disk:      new(Disk),
		OnPromise: func(string, time.Time) {},
		Lead:      func(context.Context) { onElected() },
	}
	peer.Run(p.Context())
}
