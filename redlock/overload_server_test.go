package redlock_test

import (
	"errors"
	"testing"
	"time"

	"driftlock/redlock"
)

// A server needs Latency for a batch, and Each for every request in it. That is at its slowest, when its phases are over.
type server struct {
	Latency, Each time.Duration
	JitterPercent int  // a batch is faster by a random part of this much of Latency
	CheapRefusals bool // a request that writes nothing takes a tenth of Each
	Phases        []phase
}

// A phase is a number of batches for which a server is faster, or fails. It is counted in batches, so that
// changes fall into the bursts.
type phase struct {
	Batches                     int
	LatencyPercent, EachPercent int
	Fails                       bool // a proxy beside the client answers at once, with an error
}

var slowest = phase{LatencyPercent: 100, EachPercent: 100}

func (s server) timeFor(n int) time.Duration { return s.Latency + time.Duration(n)*s.Each }
func (s server) roundTrip() time.Duration    { return s.timeFor(1) }

// batchTime returns how long a batch may take if the shortest TTL is ttl.
func (s server) batchTime(ttl time.Duration) time.Duration { return max(ttl/20*2/5, 2*s.roundTrip()) }

// perRequest returns the time for one request in a full batch.
func (s server) perRequest(batch int, ttl time.Duration) time.Duration {
	n := time.Duration(batch)
	if s.Each > 0 {
		n = min(n, (s.batchTime(ttl)-s.Latency)/s.Each)
	}
	return s.Latency/n + s.Each
}

// phaseOf returns the phase of a batch, counted from 0.
func (s server) phaseOf(batch int) phase {
	for _, p := range s.Phases {
		if batch -= p.Batches; batch < 0 {
			return p
		}
	}
	return slowest
}

// A pacedNode is a fakeNode with the speed of a server.
type pacedNode struct {
	*fakeNode
	server
	sent func(pacedBatch) // unless nil, it learns of each batch, under mu

	// The mutex of the fakeNode guards these.
	batches int
	speed   phase // of the last batch that did not fail
}

// A pacedBatch is one that a pacedNode has got.
type pacedBatch struct {
	size           int
	took           time.Duration
	failed, slower bool // slower: than the server was for the batch before
}

var errNoUpstream = errors.New("no upstream host")

func newPacedNode(n *fakeNode, s server) *pacedNode {
	return &pacedNode{fakeNode: n, server: s, speed: s.phaseOf(0)}
}

func (n *pacedNode) Do(reqs []*redlock.Request, replies []redlock.Reply) {
	b := n.pace(reqs)
	time.Sleep(b.took / 2)
	n.mu.Lock()
	for i, r := range reqs {
		switch {
		case b.failed:
			replies[i] = redlock.Reply{Err: errNoUpstream}
		case n.err != nil:
			replies[i] = redlock.Reply{Err: n.err}
		default:
			replies[i] = n.execute(r)
		}
	}
	n.mu.Unlock()
	time.Sleep(b.took - b.took/2)
}

// pace decides how long a batch takes.
func (n *pacedNode) pace(reqs []*redlock.Request) pacedBatch {
	n.mu.Lock()
	defer n.mu.Unlock()
	p := n.phaseOf(n.batches)
	n.batches++
	b := pacedBatch{size: len(reqs), took: 50 * time.Microsecond, failed: p.Fails}
	if !p.Fails {
		latency, each := n.Latency*time.Duration(p.LatencyPercent)/100, n.Each*time.Duration(p.EachPercent)/100
		b.took = latency - latency/100*time.Duration(n.jitter.Uint64()%uint64(n.JitterPercent+1))
		for _, r := range reqs {
			if k, exists := n.keys[r.Key]; n.CheapRefusals && exists && k.owner != r.Owner {
				b.took += each / 10
			} else {
				b.took += each
			}
		}
		b.slower, n.speed = p.LatencyPercent > n.speed.LatencyPercent || p.EachPercent > n.speed.EachPercent, p
	}
	if n.sent != nil {
		n.sent(b)
	}
	return b
}

// pacedLock returns a lock over such servers. It must be called in a bubble.
func pacedLock(t testing.TB, servers []server, opts ...redlock.Option) (*redlock.DistributedLock, fakeNodes) {
	fakes := newFakeNodes(len(servers))
	var nodes []redlock.Node
	for i, s := range servers {
		nodes = append(nodes, newPacedNode(fakes[i], s))
	}
	return lockOver(t, nodes, opts...), fakes
}
