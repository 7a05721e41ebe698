// Package leaderelection tests the leader election of Kubernetes' client-go. It is a package of its own
// because that takes minutes to compile.
package leaderelection

import (
	"context"
	"net/http"
	"os"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/simtest"

	"github.com/go-logr/logr"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	leases "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
)

// These are the defaults of Kubernetes' controllers.
const (
	leaseDuration = 15 * time.Second
	retryPeriod   = 2 * time.Second
)

var api = simtest.HTTPHost("api", apiServer)

// candidate runs for leader once. A request times out after half of the renew deadline, as with
// resourcelock.NewFromKubeconfig.
func candidate(renewDeadline time.Duration) sim.Workload {
	return func(p *sim.Process) {
		config := &rest.Config{Host: "http://api", ContentConfig: rest.ContentConfig{ContentType: "application/json"}}
		client, err := leases.NewForConfigAndClient(config, &http.Client{Transport: &http.Transport{}, Timeout: renewDeadline / 2})
		if err != nil {
			p.Fatalf("%v", err)
		}
		leaderelection.RunOrDie(logr.NewContext(p.Context(), logr.Discard()), leaderelection.LeaderElectionConfig{
			Lock: &resourcelock.LeaseLock{
				LeaseMeta:  meta.ObjectMeta{Namespace: "default", Name: "controller"},
				Client:     client,
				LockConfig: resourcelock.ResourceLockConfig{Identity: p.Name()},
			},
			LeaseDuration: leaseDuration,
			RenewDeadline: renewDeadline,
			RetryPeriod:   retryPeriod,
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

// cutOffLeader gives c1 a head start, and lets none of its requests arrive after 10 s.
func cutOffLeader(sc *sim.Scenario) {
	sc.Length(40 * time.Second)
	for i, c := range sc.Clients {
		sc.Start(c.Name, 0)
		if i > 0 && !c.Host {
			sc.Start(c.Name, time.Second)
		}
	}
	sc.Partition([]string{"c1"}, []string{"api"}, 10*time.Second, 0)
}

// drifting has no late or lost reply, because that can give two leaders: see TestSweep.
var drifting = sim.Drift(5*clock.Percent).Nodes(1, 1).Clients(2, 3).Hosts("api").
	Latency(time.Millisecond, 5*time.Millisecond).Loss(0).Edit(cutOffLeader)

func TestElection(t *testing.T) {
	simtest.RequireMachines(t)
	simtest.Check(t, drifting, candidate(10*time.Second), api)
}

// A leader gives up a retry period plus the renew deadline after its last renewal. Here that is 14.9 s of the lease's 15 s,
// which is too little for clocks within 5 % of true time.
//
// To see the report: FAIL=1 go tool replay test -run TestElectionMisuse -rapid.checks=2000 -rapid.seed=1 -rapid.nofailfile
func TestElectionMisuse(t *testing.T) {
	if os.Getenv("FAIL") == "" {
		t.Skip("it is meant to fail: set FAIL=1 to see the report")
	}
	simtest.RequireMachines(t)
	simtest.Check(t, drifting, candidate(12900*time.Millisecond), api)
}
