// Not simulated: the lock in production.

package transport

import (
	"maps"
	"runtime"
	"slices"
	"sync"
	"time"

	"driftlock/internal/lock/batchsize"
	"driftlock/internal/lock/protocol"
)

// A lane has one batch in flight, so a request may wait for another caller's round trip. With WithSideLanes, and while
// a Redis server has few requests, such a request takes a side lane instead, and so another connection of the pool.
//
//   - Order. All requests of one owner that wait or are in flight are in one lane. So are those for one key, while
//     all fit into one batch.
//   - Overload. Beyond that, or once batches would save more time than they cost, only the main lane gets new owners.
//     So one backlog orders them, and the gate judges the capacity by the main lane alone.
//   - Failures. A side lane that has nothing more to send passes on to the main lane what it remembers. Only the main
//     lane waits with releases for a server that is down.

const (
	// loneRequestCost is about the processor time of a request that has a round trip to itself.
	loneRequestCost = 50 * time.Microsecond

	// mostProcessors is how many count. With more, the server's one thread is the limit.
	mostProcessors = 8

	// dialRoundTrips is how long the first request on a new connection may take, with TLS.
	dialRoundTrips = 8

	// distanceLifetime is how long the fastest batch counts as the round trip.
	distanceLifetime = 10 * time.Second

	// sidePause is how long no side lane opens after one has failed. The server may accept no more connections.
	sidePause = 10 * time.Second
)

// A workerGroup has the workers for one server, or for one shard of a cluster.
type workerGroup struct {
	main *worker
	cost time.Duration // loneRequestCost for all nodes of the lock, shared among the processors

	mu      sync.Mutex // guards the rest, and the workers; not held while the node works
	busy    []*worker  // the side lanes that have requests
	resting []*worker
	probing bool  // a probe is in flight
	dialErr error // why the last probe could not connect; nil once the node has answered

	distance    time.Duration // the fastest recent batch; 0: none yet
	measured    time.Duration // when that was
	usual       time.Duration // a moving average of all batches
	crowd       int           // the most requests at once lately
	pausedUntil time.Duration
}

func newWorkerGroup(r *route, nodes int) *workerGroup {
	processors := min(runtime.GOMAXPROCS(0), mostProcessors)
	g := &workerGroup{cost: loneRequestCost * time.Duration(nodes) / time.Duration(processors)}
	g.main = newWorker(r, g, r.batchLimits())
	return g
}

// inUse returns the main worker and the busy side lanes. The caller holds mu.
func (g *workerGroup) inUse() []*worker { return append([]*worker{g.main}, g.busy...) }

// choose returns the worker for a request. The caller holds mu.
func (g *workerGroup) choose(now time.Duration, req *protocol.Request, timeout time.Duration) *worker {
	main := g.main
	if !main.route.transport.hasSideLanes.Load() {
		return main
	}
	requests := 1 + main.lane.requests()
	var sameKey *worker
	isSilent := main.lane.isSilent(now, timeout)
	for _, side := range g.busy {
		hasKey, hasOwner := side.lane.has(req)
		if hasOwner {
			return side
		}
		if hasKey {
			sameKey = side
		}
		if side.lane.isSilent(now, timeout) { // its own callers may have left
			side.probeIfSilent(now, timeout)
			isSilent = true
		}
		requests += side.lane.requests()
	}
	g.crowd = max(g.crowd, requests)
	if sameKey != nil && requests <= main.size.Least {
		if _, hasOwner := main.lane.has(req); !hasOwner {
			return sameKey
		}
	}
	isFree := len(main.lane.batch) == 0
	if isFree || g.crowd > g.mostForSideLanes() {
		return main // the request need not wait, or batches are faster
	}
	if isSilent || main.lane.hasFailures() || now < g.pausedUntil {
		return main // the server may be down, or accept no more connections
	}
	if hasKey, hasOwner := main.lane.has(req); hasKey || hasOwner {
		return main // in a side lane, the request could overtake an earlier one
	}
	return g.soonest(now, req, timeout)
}

// mostForSideLanes returns how many requests the process can send one by one in a round trip. More are faster in
// batches. It is 0 for a node that is not Redis, which must not get two batches at once.
func (g *workerGroup) mostForSideLanes() int {
	if g.main.route.redis == nil || g.distance == 0 {
		return 0
	}
	most := g.distance / g.cost
	if jitter := 2 * g.distance; g.usual > jitter { // this process or the server is short of processor time
		most = most * jitter / g.usual
	}
	return int(min(most, time.Duration(g.main.size.Least)))
}

// soonest returns the lane in which a request leaves first, while the main lane has a batch in flight.
func (g *workerGroup) soonest(now time.Duration, req *protocol.Request, timeout time.Duration) *worker {
	idle, canSpare := g.main.route.redis.CanSpare(req.Key, 1+len(g.busy))
	dialTime := dialRoundTrips * g.distance
	for _, side := range g.busy {
		if len(side.lane.batch) == 0 { // it has yet to take its connection
			idle--
		}
	}
	mayDial := req.Op != protocol.OpExtend && timeout >= dialTime // a renewal must not depend on a dial
	if canSpare && (idle > 0 || mayDial) {
		side := g.openSide()
		side.dials = idle <= 0
		return side
	}
	isOverdue := func(w *worker) bool { return now-w.lane.since > 2*g.distance }
	first := g.main
	for _, side := range g.busy {
		if side.dials && !mayDial {
			continue
		}
		if len(side.lane.batch) == 0 { // it is about to send
			return side
		}
		if !isOverdue(side) && (isOverdue(first) || side.lane.since < first.lane.since) {
			first = side
		}
	}
	return first
}

func (g *workerGroup) openSide() (side *worker) {
	if last := len(g.resting) - 1; last >= 0 {
		side, g.resting = g.resting[last], g.resting[:last]
	} else {
		least := g.main.size.Least
		side = newWorker(g.main.route, g, batchsize.Limits{Least: least, Near: least, Most: least})
	}
	side.lane.unanswered = false
	g.busy = append(g.busy, side)
	return side
}

// closeSide takes back a side lane that has nothing to send now.
func (g *workerGroup) closeSide(side *worker) {
	g.busy = slices.DeleteFunc(g.busy, func(w *worker) bool { return w == side })
	g.resting = append(g.resting, side)
	if side.lane.kept() > 0 || len(side.lane.lateSets.releases) > 0 {
		g.main.lane.adopt(&side.lane)
		if !g.main.busy {
			g.main.planRetry()
		}
	}
	l := &side.lane
	*l = Lane{Node: l.Node, limit: l.limit, waiting: l.waiting, batch: l.batch, unanswered: l.unanswered} // a probe reads that
}

// learn takes into account a batch that a worker has just settled.
func (g *workerGroup) learn(now time.Duration, w *worker, replies []protocol.Reply) {
	w.dials = false
	if w == g.main {
		g.crowd -= (g.crowd + 7) / 8
	}
	if !slices.ContainsFunc(replies, func(r protocol.Reply) bool { return r.Status != protocol.Failed }) {
		if w != g.main {
			g.pausedUntil = now + sidePause
		}
		return
	}
	took := min(w.lane.took, time.Second) // the product in mostForSideLanes must not overflow
	g.usual += (took - g.usual) / 32
	if g.distance == 0 || took <= g.distance || now-g.measured > distanceLifetime {
		g.distance, g.measured = took, now
	}
}

// requests returns how many wait or are in flight.
func (l *Lane) requests() int { return l.queued() + len(l.batch) }

func (l *Lane) isSilent(now, timeout time.Duration) bool {
	return len(l.batch) > 0 && now-l.since >= timeout
}

// hasFailures reports whether the node may be down, or has keys that must go before an acquire can succeed.
func (l *Lane) hasFailures() bool {
	return l.unanswered || len(l.unconfirmed) > 0 || l.refusals.len() > 0
}

// has reports whether the lane has a request for the key of req in flight or in its next batch, and whether it has any
// request of the same owner, or knows what became of that owner's acquire.
func (l *Lane) has(req *protocol.Request) (key, owner bool) {
	for _, items := range [...][]item{l.batch, l.waiting} {
		for i := range items {
			if r := items[i].req; r.Key == req.Key {
				key, owner = true, owner || r.Owner == req.Owner
			}
		}
	}
	if len(l.unsent)+len(l.lateSets.suspects)+l.backlog.len == 0 {
		return key, owner
	}
	_, isUnsent := l.unsent[holdingOf(req)]
	_, isSuspect := l.lateSets.suspects[holdingOf(req)]
	return key, owner || isUnsent || isSuspect || l.backlog.owners[holdingOf(req)] != nil
}

// adopt takes over the failed acquires and releases of a lane that has no other requests. No owner is in both.
func (l *Lane) adopt(other *Lane) {
	if len(other.unconfirmed) > 0 && (len(l.unconfirmed) == 0 || other.retry < l.retry) {
		l.retry = other.retry
	}
	l.unconfirmed = append(l.unconfirmed, other.unconfirmed...)
	for _, release := range slices.Concat(other.refusals.recent, other.refusals.lasting) {
		l.refusals.add(other.since+other.took, release)
	}
	l.unsent = merged(l.unsent, other.unsent)
	l.lateSets.adopt(&other.lateSets)
}

func (s *lateSets) adopt(other *lateSets) {
	if len(other.suspects) > 0 {
		s.backoff = firstLateSetCheck
	}
	s.check = min(s.next(), other.next())
	s.suspects = merged(s.suspects, other.suspects)
	s.releases = append(s.releases, other.releases...)
}

func merged[V any](to, from map[holding]V) map[holding]V {
	if to == nil {
		return from
	}
	maps.Copy(to, from)
	return to
}
