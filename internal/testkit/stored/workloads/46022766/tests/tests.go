package tests

import (
	"context"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/simtest"

	"pgregory.net/rapid"
)

// Tests are those that fail with the files in testdata.
var Tests = []testing.InternalTest{
	{Name: "TestBuggyPeers", F: TestBuggyPeers},
	{Name: "TestBuggyPeersProperty", F: TestBuggyPeersProperty},
}

const term = 4 * time.Second

var threePeers = sim.Service().Nodes(0, 0).Clients(3, 3).TTL(term).Drift(clock.Percent)

// elect lets c1 ask the other two peers for one term. It leads for the whole term, with no allowance for drift.
func elect(p *sim.Process) {
	mailbox := sim.OpenMailbox[string](p, "election")
	if p.Client() != "c1" {
		for {
			from, _, err := mailbox.Receive(p.Context())
			if err != nil {
				return
			}
			p.Promises("leader", from, p.Clock().Now().Add(term))
			mailbox.Send(from, "grant")
		}
	}
	ctx, cancel := clock.WithTimeout(p.Context(), p.Clock(), term)
	defer cancel()
	mailbox.Send("c2", "request")
	mailbox.Send("c3", "request")
	if awaitGrants(ctx, mailbox, 2) {
		defer p.Critical("leader")()
		<-ctx.Done()
	}
}

func awaitGrants(ctx context.Context, mailbox *sim.Mailbox[string], grants int) bool {
	for range grants {
		if _, _, err := mailbox.Receive(ctx); err != nil {
			return false
		}
	}
	return ctx.Err() == nil
}

func TestBuggyPeers(t *testing.T) {
	simtest.Check(t, threePeers, elect)
}

func TestBuggyPeersProperty(t *testing.T) {
	simtest.Property(t, func(rt *rapid.T) {
		simtest.Run(t, rt, simtest.Scenarios(threePeers).Draw(rt, "scenario"), elect)
	})
}
