// Not simulated: the lock in production.

package transport

import (
	"slices"
	"sync"

	"driftlock/internal/lock/batchsize"
	"driftlock/internal/lock/lazymap"
	"driftlock/internal/lock/protocol"
)

// A route leads to one node. It has one main worker, and for a Redis Cluster one more for each shard, so
// that a shard that hangs holds up only its own keys. Each of them may have side lanes.
type route struct {
	transport *Transport
	index     int
	nodes     int // of the transport
	node      protocol.Node
	redis     RedisServer // node, if it is one and Config.Probes is set
	cluster   ShardMap    // nil unless node is a Redis Cluster
	runID     *runIDCheck
	main      *worker // in a cluster: for keys whose shard is not known

	mu     sync.Mutex // guards the rest; no other mutex is taken under it
	all    []*worker
	shards map[string]*worker // by the address of the primary
	pins   map[holding]pin
}

// A pin keeps an owner with one worker while it has requests there. Otherwise a release could overtake
// its acquire when their slot moves to another shard.
type pin struct {
	worker   *worker
	requests int
}

func newRoute(t *Transport, index, nodes int, node protocol.Node) *route {
	r := &route{transport: t, index: index, nodes: nodes, node: node}
	if n, ok := node.(RedisServer); ok && t.config.Probes {
		r.redis, r.cluster = n, n.Shards()
	}
	r.main = r.addWorker()
	return r
}

func (r *route) addWorker() *worker {
	w := newWorkerGroup(r, r.nodes).main
	r.all = append(r.all, w)
	return w
}

func (r *route) batchLimits() batchsize.Limits {
	if r.redis != nil {
		return r.transport.config.RedisBatches
	}
	return r.transport.config.OtherBatches
}

// workers returns the main workers, and the side lanes that are busy.
func (r *route) workers() (all []*worker) {
	r.mu.Lock()
	mains := slices.Clone(r.all)
	r.mu.Unlock()
	for _, w := range mains {
		w.mu.Lock()
		all = append(all, w.group.inUse()...)
		w.mu.Unlock()
	}
	return all
}

// assign returns the main worker for req. Its reply must be followed by unpin.
func (r *route) assign(req *protocol.Request) *worker {
	if r.cluster == nil {
		return r.main
	}
	addr := r.cluster.ShardOf(req.Key)
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.pins[holdingOf(req)]
	if p.requests == 0 {
		p.worker = r.shardWorker(addr)
	}
	p.requests++
	lazymap.Put(&r.pins, holdingOf(req), p)
	return p.worker
}

// shardWorker returns the worker for the shard at addr. The caller holds mu.
func (r *route) shardWorker(addr string) *worker {
	switch {
	case addr == "": // the shard is not known
		return r.main
	case r.shards[addr] == nil:
		lazymap.Put(&r.shards, addr, r.addWorker())
	}
	return r.shards[addr]
}

// workerOf returns the worker that a new owner of key would get.
func (r *route) workerOf(key string) *worker {
	if r.cluster == nil {
		return r.main
	}
	addr := r.cluster.ShardOf(key)
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.shardWorker(addr)
}

func (r *route) unpin(req *protocol.Request) {
	if r.cluster == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.pins[holdingOf(req)]
	p.requests--
	if p.requests > 0 {
		r.pins[holdingOf(req)] = p
	} else {
		delete(r.pins, holdingOf(req))
	}
}
