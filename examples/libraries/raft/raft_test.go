// Package raft runs go.etcd.io/raft, unmodified, over sim.Mailbox. It compares the library's two ways to serve a read.
package raft

import (
	"os"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/simtest"

	"go.etcd.io/raft/v3"
)

// Three replicas, and no Redis. The short recovery period keeps the runs short, since Raft sends messages all the time.
var cluster = sim.Service().Nodes(0, 0).Clients(3, 3).TTL(electionTimeout).Recovery(10 * time.Second).ShutdownGrace(10 * time.Second)

// With ReadOnlySafe, the default, the leader asks a quorum before each read.
func TestReadOnlySafe(t *testing.T) {
	simtest.Check(t, cluster, replicas(raft.ReadOnlySafe))
}

// With ReadOnlyLeaseBased, the leader reads without asking. That saves a round trip, and may return a stale value.
//
// To see the report: FAIL=1 go test -run 'TestReadOnlyLeaseBased$' -rapid.seed=1 -rapid.nofailfile
func TestReadOnlyLeaseBased(t *testing.T) {
	if os.Getenv("FAIL") == "" {
		t.Skip("it is meant to fail: set FAIL=1 to see the report")
	}
	simtest.Check(t, cluster, replicas(raft.ReadOnlyLeaseBased))
}
