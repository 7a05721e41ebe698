package coroutine

import (
	"context"
	"iter"
	"math/bits"
	"time"

	"driftlock/internal/lock/broadcast"
	"driftlock/internal/lock/protocol"
	"driftlock/internal/lock/transport"
	"driftlock/redlock"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/run/cluster"
	"driftlock/sim/internal/run/world"
)

// A lane is the client's connection to one server, and the requests that wait for it.
type lane struct {
	transport.Lane
	client     *client
	connection *cluster.Connection
	sent       time.Duration // when the last batch left
	dirty      bool          // it has new requests
	retrying   bool          // it will send releases again
}

func (c *client) reset(of *cluster.Client) {
	c.Client = of
	if n := len(c.d.w.Scenario.Nodes); len(c.lanes) != n {
		c.lanes = make([]lane, n)
	}
	for i := range c.lanes {
		l := &c.lanes[i]
		*l = lane{Lane: transport.Lane{Node: i}, client: c, connection: of.Connection(i)}
		l.connection.User = l
	}
}

// Answered implements cluster.User. It sends the requests that have been waiting.
func (l *lane) Answered(replies []redlock.Reply) {
	l.Settle(time.Duration(l.client.Local()), replies)
	l.pump()
}

// Idle implements cluster.User. It sends releases again that got no answer.
func (l *lane) Idle() { l.pump() }

// pump sends all waiting requests as one batch. If releases must be sent again, it sets the
// alarm for that.
func (l *lane) pump() {
	c, now := l.client, time.Duration(l.client.Local())
	if reqs := l.Take(now); reqs != nil {
		l.sent = now
		l.connection.Send(reqs)
	}
	at, again := l.Retry()
	if again != l.retrying { // the run waits for that
		l.retrying = again
		if again {
			c.Begin()
		} else {
			c.End()
		}
	}
	if again {
		l.connection.Wake(c.After(c.d.w.Now, at-now))
	}
}

// A call is one broadcast: the request, and the replies so far. It is reused when no caller or lane needs
// its request any more. Allocating one each time shows in "bench sim".
type call struct {
	c          *client
	r          *coroutine
	ctx        context.Context
	req        redlock.Request // lanes keep a pointer to it
	wait       time.Duration
	began      time.Duration // on the client's clock
	options    broadcast.Options
	which      uint64
	separate   bool
	got        []redlock.Reply
	missing    int  // replies
	wakes      int  // how many replies wake the caller; fewer can't decide anything
	callerLeft bool // the caller does not wait any more
	retained   bool // a lane still has the request, to send it again

	iterator iter.Seq[redlock.Reply] // replies
}

// Options tells the lanes the options of the broadcast.
func (x *call) Options() *broadcast.Options { return &x.options }

var _ broadcast.Receiver = (*call)(nil)

// Receive implements transport.Receiver.
func (x *call) Receive(r redlock.Reply) {
	x.missing--
	x.retained = x.retained || r.Err != nil
	x.got = append(x.got, r)
	if !x.callerLeft && x.r.call == x && len(x.got) >= x.wakes {
		x.r.markReady()
	}
	x.free()
}

func (x *call) free() {
	if x.callerLeft && x.missing == 0 && !x.retained {
		x.c.d.calls = append(x.c.d.calls, x)
	}
}

// Transport implements world.Driver.
func (d *driver) Transport(p *world.Process) world.Transport {
	c := d.clientOf(p)
	return route{c, c.all(), false}
}

// World tells package world in which run a lock is.
func (c *client) World() *world.World { return c.d.w }

// Len returns the number of servers.
func (c *client) Len() int { return len(c.lanes) }

// NodeName returns the name of a server for errors.
func (c *client) NodeName(i int) string { return c.d.w.Scenario.Nodes[i].Name }

// Date implements broadcast.Dater.
func (c *client) Date() time.Time { return c.d.w.DateOf(c.Client) }

// Close does nothing: connections end with the run.
func (c *client) Close() error { return nil }

// all returns the bits of all servers.
func (c *client) all() uint64 { return 1<<len(c.lanes) - 1 }

// To returns a transport to the servers whose bits in which are set. If separate is true, each
// request has a connection of its own, as with a client library that keeps a pool of them. Then
// one request may overtake another.
func (c *client) To(which uint64, separate bool) redlock.Transport {
	return route{c, which & c.all(), separate}
}

// A route is a transport to some of the servers.
type route struct {
	*client
	which    uint64
	separate bool
}

// Broadcast implements redlock.Transport.
func (y route) Broadcast(ctx context.Context, req redlock.Request, timeout time.Duration) iter.Seq[redlock.Reply] {
	return y.BroadcastWith(ctx, req, timeout, broadcast.Options{})
}

// BroadcastWith is Broadcast with the options of package redlock's own lock.
func (y route) BroadcastWith(
	ctx context.Context, req redlock.Request, timeout time.Duration, options broadcast.Options,
) iter.Seq[redlock.Reply] {
	var x *call
	if k := len(y.d.calls); k > 0 {
		x, y.d.calls = y.d.calls[k-1], y.d.calls[:k-1]
	} else {
		x = &call{}
		x.iterator = x.replies
	}
	x.c, x.ctx, x.req, x.wait, x.which, x.separate, x.got, x.callerLeft = y.client, ctx, req, timeout, y.which, y.separate, x.got[:0], false
	x.options = options
	return x.iterator
}

// replies sends the request, waits, and yields the replies.
func (x *call) replies(yield func(redlock.Reply) bool) {
	r, n := x.c.d.running("Broadcast", x.c), len(x.c.lanes)
	replied, answered := x.c.all()&^x.which, 0
	if r.killed {
		r.spin()
		redlock.Silence(n, replied, world.ErrEnded, yield)
		return
	}
	x.r, x.missing = r, bits.OnesCount64(x.which)
	x.wakes = (x.missing + 1) / 2
	defer func() {
		x.callerLeft, r.call = true, nil
		x.free()
	}()
	due, stuck := x.send()
	over := false // the timeout has passed; a Sleep in the loop's body has its own
	for i := 0; ; {
		for ; i < len(x.got); i++ {
			reply := x.got[i]
			replied |= 1 << reply.Node
			if reply.Status != redlock.Failed {
				answered++
			}
			if !yield(reply) {
				return
			}
		}
		if protocol.Enough(n, answered, replied, stuck) {
			return
		}
		why := x.ended(over)
		if why == redlock.ErrNoAnswer {
			due, why = x.overtime(replied, answered)
		}
		if why != nil {
			redlock.Silence(n, replied, why, yield)
			return
		}
		r.park(x.ctx, due, x)
		over = r.elapsed
	}
}

// send asks the servers. It returns the true time at which the caller stops waiting, and
// which servers are stuck.
func (x *call) send() (due int64, stuck uint64) {
	c, w, req := x.c, x.c.d.w, &x.req
	key, owner := w.Texts(req)
	if x.options.Backfill == nil { // a backfill is no new attempt
		w.Note(&history.Event{
			Kind: history.Asked, Op: req.Op, Client: int16(c.ID), Node: -1, Proc: x.r.process(),
			Key: key, Owner: owner, Value: int64(x.wait), Nth: uint32(req.Fence),
		})
	}
	now := time.Duration(c.Local())
	x.began = now
	for left := x.which; left != 0; left &= left - 1 {
		i := bits.TrailingZeros64(left)
		if x.separate {
			c.SendAlone(i, req, x)
			continue
		}
		l := &c.lanes[i]
		if l.Push(now, req, x.wait, x) {
			stuck |= 1 << i
		}
		if !l.dirty {
			l.dirty = true
			c.d.dirty = append(c.d.dirty, l)
		}
	}
	return c.After(w.Now, x.wait), stuck
}

// overtime returns the true time until which the caller waits after its timeout, or else why it does not.
func (x *call) overtime(replied uint64, answered int) (due int64, why error) {
	c, now := x.c, time.Duration(x.c.Local())
	wait := broadcast.Wait{Timeout: x.wait, Waited: now - x.began, Silence: x.wait}
	done := 0
	for _, r := range x.got {
		if r.Status == redlock.Done {
			done++
		}
	}
	wait.Settled = x.req.Op == redlock.OpRelease && broadcast.Decided(len(c.lanes), answered, done)
	for i := range c.lanes {
		if replied>>i&1 == 0 {
			wait.Silence = min(wait.Silence, max(0, now-c.lanes[i].sent))
		}
	}
	switch more, overloaded := x.options.Overtime(wait); {
	case more > 0:
		return c.After(c.d.w.Now, more), nil
	case overloaded:
		return 0, redlock.ErrOverloaded
	}
	return 0, redlock.ErrNoAnswer
}

// ended returns why the caller stops waiting, or nil if it goes on.
func (x *call) ended(over bool) error {
	switch {
	case x.ctx.Err() != nil:
		x.r.spin()
		return context.Cause(x.ctx)
	case over:
		return redlock.ErrNoAnswer
	case x.r.killed:
		x.r.spin()
		return world.ErrEnded
	}
	return nil
}
