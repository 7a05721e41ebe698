package realbugs

import (
	"errors"
	"io"
	"net"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest"

	"github.com/hashicorp/raft"
)

// nothing is a state machine without state.
type nothing struct{}

func (nothing) Apply(*raft.Log) any                 { return nil }
func (nothing) Snapshot() (raft.FSMSnapshot, error) { return nil, errors.ErrUnsupported }
func (nothing) Restore(io.ReadCloser) error         { return errors.ErrUnsupported }

// joinRaft starts one of three voters, with the default settings. Its log survives a crash.
func joinRaft(p *sim.Process) (*raft.Raft, error) {
	var voters raft.Configuration
	for _, name := range []string{"c1", "c2", "c3"} {
		voters.Servers = append(voters.Servers, raft.Server{ID: raft.ServerID(name), Address: raft.ServerAddress(name + ":7000")})
	}
	self, err := net.ResolveTCPAddr("tcp", p.Client()+":7000")
	if err != nil {
		return nil, err
	}
	transport, err := raft.NewTCPTransport(":7000", self, 3, 10*time.Second, io.Discard)
	if err != nil {
		return nil, err
	}
	config := raft.DefaultConfig()
	config.LocalID, config.LogOutput = raft.ServerID(p.Client()), io.Discard
	store := p.Shared("log of "+p.Client(), func() any { return raft.NewInmemStore() }).(*raft.InmemStore)
	node, err := raft.NewRaft(config, nothing{}, store, store, raft.NewInmemSnapshotStore(), transport)
	if err == nil {
		node.BootstrapCluster(voters) // it fails after a restart, when there is no need
	}
	return node, err
}

// Shutdown returns, which is checked at the end of each run.
func TestRaftShutsDown(t *testing.T) {
	onRequest(t)
	space := sim.Service().Nodes(0, 0).Clients(3, 3).TTL(time.Second).Length(12 * time.Second).Recovery(15 * time.Second)
	simtest.Check(t, space.With(scenario.Slow, scenario.Pause), func(p *sim.Process) {
		node, err := joinRaft(p)
		if err != nil {
			p.Fatalf("%v", err)
			return
		}
		go func() {
			for p.Sleep(time.Second) == nil {
				node.Apply([]byte("entry"), time.Second) // only the leader accepts it
			}
		}()
		<-p.Context().Done()
		if err := node.Shutdown().Error(); err != nil {
			p.Fatalf("%v", err)
		}
	})
}
