// Package leaderelection tests the leader election of Kubernetes' client-go. It is a package of its own
// because that takes minutes to compile.
package leaderelection

import (
	"context"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/examples/libraries/internal/suite"
	"driftlock/sim"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest"

	"github.com/go-logr/logr"
	"github.com/redis/go-redis/v9"
	"k8s.io/client-go/tools/leaderelection"
)

func TestMain(m *testing.M) { suite.Main(m) }

// candidate has the usual lease of 15 s and retry period of 2 s. The client c1 gets a head start.
func candidate(renewDeadline time.Duration) sim.Workload {
	return func(p *sim.Process) {
		client := redis.NewClient(&redis.Options{Addr: "A:6379", ContextTimeoutEnabled: true})
		defer client.Close()
		if p.Client() != "c1" {
			time.Sleep(time.Second)
		}
		leaderelection.RunOrDie(logr.NewContext(p.Context(), logr.Discard()), leaderelection.LeaderElectionConfig{
			Lock:          &store{redis: client, identity: p.Name()},
			LeaseDuration: 15 * time.Second,
			RenewDeadline: renewDeadline,
			RetryPeriod:   2 * time.Second,
			Callbacks: leaderelection.LeaderCallbacks{
				OnStartedLeading: func(ctx context.Context) {
					defer p.Critical("leader")()
					<-ctx.Done()
				},
				OnStoppedLeading: func() {},
			},
		})
	}
}

// cutOffLeader lets no request of c1 arrive after 10 s.
func cutOffLeader(sc *sim.Scenario) {
	cut := network.Cut{From: []string{"c1"}, To: []string{"A"}, At: clock.Duration(10 * time.Second)}
	sc.Network.Cuts = append(sc.Network.Cuts, cut)
	sc.Until = clock.Duration(40 * time.Second)
}

// A leader gives up a retry period plus the renew deadline after its last renewal. In the misuse that is
// 14.9 s of the lease's 15 s, which is too little for clocks within 5 % of true time.
//
// No reply gets lost, because that can give two leaders: see ../README.md.
func TestElection(t *testing.T) {
	drifting := sim.Drift(50_000*clock.PPM).Nodes(1, 1).Clients(2, 3)
	suite.Subject{
		Space:   drifting.Latency(time.Millisecond, 5*time.Millisecond).Loss(0).Edit(cutOffLeader),
		Correct: candidate(10 * time.Second),
		Misuse:  candidate(12900 * time.Millisecond),
		Report:  `two-holders.*Cause:.* clocks? of .* (fast|slow)`,
	}.Run(t)
}

// TestClockRate shows how slow the leader's clock may be: (10 s + 2 s) / 15 s = 0.8.
func TestClockRate(t *testing.T) {
	simtest.RequireMachines(t)
	runner := sim.NewRunner(simtest.InBubble(t), sim.Do(candidate(10*time.Second)))
	defer runner.Close()
	const runs = 200
	for _, percent := range []int64{100, 81, 78, 75, 70, 50} {
		sc, violations := scenario.Plain(3, 1), 0
		sc.Clients[0].Clock.Rate = clock.Ratio(percent, 100)
		cutOffLeader(&sc)
		for sc.Seed = range uint64(runs) {
			if _, err := runner.Run(sc); err != nil {
				t.Fatal(err)
			}
			if !runner.Check().OK() {
				violations++
			}
		}
		t.Logf("clock at %3d %%: two leaders in %3d of %d runs", percent, violations, runs)
		if percent > 80 && violations > 0 || percent <= 75 && violations == 0 {
			t.Error("the limit should be at 80 %")
		}
	}
}
