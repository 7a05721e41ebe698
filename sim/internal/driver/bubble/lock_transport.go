package bubble

import (
	"context"
	"iter"
	"sync/atomic"
	"time"

	"driftlock/internal/lock/broadcast"
	"driftlock/redlock"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/run/cluster"
	"driftlock/sim/internal/run/world"
)

// connect gives each client that has none yet the transport that production uses.
func (d *core) connect() {
	for _, c := range d.w.Clients[d.connected:] {
		var nodes []redlock.Node
		for j := range d.w.Scenario.Nodes {
			n := &lockNode{d: d, client: c, server: j, answers: make(chan []redlock.Reply, 1)}
			c.Connection(j).User = n
			nodes = append(nodes, n)
		}
		d.transports[c.Slot] = &sharedTransport{Transport: redlock.NewTransport(nodes, clock{d: d, client: c, n: -1})}
		d.connected++
	}
}

// A lockNode is a server, as the transport of one client uses it.
type lockNode struct {
	d       *core
	client  *cluster.Client
	server  int
	answers chan []redlock.Reply // has room for one
}

// Name implements redlock.Node.
func (n *lockNode) Name() string { return n.d.w.Scenario.Nodes[n.server].Name }

// Do implements redlock.Node.
func (n *lockNode) Do(reqs []*redlock.Request, replies []redlock.Reply) {
	select {
	case <-n.d.ended:
		return // no server will answer, and the turns of a lock that still retries would pile up
	default:
	}
	n.d.enqueue(turn{stage: requestsLeave, client: n.client, process: n.server, begin: func() { n.client.Connection(n.server).Send(reqs) }})
	select {
	case got := <-n.answers:
		if got == nil { // the connections to several servers may fail at once, and each then sets a timer to try again
			n.d.driver.resume(n.client, int64(n.server))
		}
		copy(replies, got)
	case <-n.d.ended:
	}
}

// Answered implements cluster.User.
func (n *lockNode) Answered(replies []redlock.Reply) { n.answers <- replies }

// Idle implements cluster.User: the transport has timers of its own.
func (n *lockNode) Idle() {}

// A sharedTransport is the transport of a client.
type sharedTransport struct {
	redlock.Transport
	broadcasts atomic.Int32 // that have not ended
}

// A transport is the transport of a client, as one of its processes uses it.
type transport struct {
	*sharedTransport
	d *core
	p *world.Process
}

// Transport implements world.Driver.
func (d *core) Transport(p *world.Process) world.Transport {
	c, _ := d.w.Of(p)
	return transport{d.transports[c.Slot], d, p}
}

// World tells package world in which run a lock over this transport is.
func (t transport) World() *world.World { return t.d.w }

// NodeName names a node in errors.
func (t transport) NodeName(i int) string { return t.d.w.Scenario.Nodes[i].Name }

// Date implements broadcast.Dater.
func (t transport) Date() time.Time {
	c, _ := t.d.w.Of(t.p)
	return t.d.w.DateOf(c)
}

// Close does nothing: the client's other processes use the transport too.
func (t transport) Close() error { return nil }

// Broadcast implements redlock.Transport.
func (t transport) Broadcast(ctx context.Context, req redlock.Request, timeout time.Duration) iter.Seq[redlock.Reply] {
	return t.BroadcastWith(ctx, req, timeout, broadcast.Options{})
}

// production is what the lock uses of redlock.NewTransport, beyond redlock.Transport.
type production = broadcast.Transport[redlock.Request, redlock.Reply]

var (
	_ production      = transport{}
	_ broadcast.Namer = transport{}
	_ broadcast.Dater = transport{}
)

// BroadcastWith is Broadcast with the options of package redlock's own lock.
func (t transport) BroadcastWith(
	ctx context.Context, req redlock.Request, timeout time.Duration, options broadcast.Options,
) iter.Seq[redlock.Reply] {
	return func(yield func(redlock.Reply) bool) {
		t.d.driver.Enter(t.p, history.Asked, req.Key+req.Owner)
		if options.Backfill == nil { // a backfill is no new attempt
			t.d.w.Asked(t.p, &req, timeout)
		}
		c, _ := t.d.w.Of(t.p)
		nth := t.d.sequence.Add(1)
		t.broadcasts.Add(1)
		defer t.broadcasts.Add(-1)
		for r := range t.Transport.(production).BroadcastWith(ctx, req, timeout, options) {
			if t.broadcasts.Load() > 1 { // a single one races with no other, and saves the turn
				t.d.driver.resume(c, nth)
			}
			if broadcast.Ended(ctx) {
				t.d.driver.Enter(t.p, contextEnded, req.Owner)
			}
			if !yield(r) {
				return
			}
		}
	}
}
