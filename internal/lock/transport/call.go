// Not simulated: the lock in production.

package transport

import (
	"context"
	"runtime"
	"sync"
	"time"

	"driftlock/clock"
	"driftlock/internal/lock/alarm"
	"driftlock/internal/lock/batchsize"
	"driftlock/internal/lock/broadcast"
	"driftlock/internal/lock/protocol"
)

// A call is one broadcast. It lives until every node has replied, which may be long after
// its caller has left.
type call struct {
	transport  *Transport
	ctx        context.Context
	req        protocol.Request
	alarm      *alarm.Alarm
	timeout    time.Duration
	options    broadcast.Options
	began      time.Duration
	workers    []*worker       // nil, or for each node the one that has the request, unless that is the route's main one
	excuses    uint8           // how often a silence was put down to this process
	overdue    bool            // it has had overtime
	callerDone <-chan struct{} // ends an overtime that is longer than the node timeout

	mu       sync.Mutex       // guards the rest
	replies  []protocol.Reply // in the order of arrival
	answered uint8            // how many of them did not fail
	done     uint8            // how many of them said Done
	left     bool             // the caller reads no replies any more
	replied  uint64           // the nodes that replied: one bit each
	stuck    uint64           // the nodes that are stuck
	silent   uint64           // the nodes of which the caller knows that they did not answer in time
}

// maxExcuses is how many node timeouts a starved process adds before it believes in an outage.
const maxExcuses = 4

// overtimeSpacing spreads the timers of calls in overtime, so that together they fire 10,000 times a second
// at most. Otherwise 100,000 releases at once would leave no processor time to send them.
const overtimeSpacing = 100 * time.Microsecond

var (
	_ broadcast.Receiver = (*call)(nil)
	_ leaver             = (*call)(nil)
)

// Options implements broadcast.Receiver.
func (c *call) Options() *broadcast.Options { return &c.options }

// run sends the request, and yields the replies.
func (c *call) run(yield func(protocol.Reply) bool) {
	t := c.transport
	read := 0 // how many replies the caller has read
	defer func() { c.leave(read) }()
	for _, r := range t.routes {
		if r.cluster != nil {
			r.cluster.AwaitFirstLoad(c.ctx, c.timeout)
		}
	}
	now := t.clock.Now()
	c.began, c.alarm = now.Sub(t.origin), alarm.New(t.clock, now)
	var stuck uint64
	for i, r := range t.routes {
		w, isStuck := r.assign(&c.req).group.push(c, c.began, c.timeout)
		c.noteWorker(w)
		if isStuck {
			stuck |= 1 << i
		}
	}
	c.alarm.Set(t.clock, c.timeout)
	defer c.alarm.Free()
	var over error // why the wait is over
	for {
		replies, replied, enough := c.collect(read, stuck)
		for _, r := range replies {
			read++
			if !yield(r) {
				return
			}
		}
		if enough {
			return
		}
		if t.interrupted.Load() && !c.req.Wake {
			over = protocol.ErrClosed
		}
		if over != nil {
			c.giveUp(replied, over, yield)
			return
		}
		over = c.wait()
	}
}

func (c *call) noteWorker(w *worker) {
	if w == w.route.main {
		return
	}
	if c.workers == nil {
		c.workers = make([]*worker, len(c.transport.routes))
	}
	c.workers[w.route.index] = w
}

func (c *call) workerAt(node int) *worker {
	if c.workers != nil && c.workers[node] != nil {
		return c.workers[node]
	}
	return c.transport.routes[node].main
}

// wait waits until there may be news. It returns an error if the caller must give up.
func (c *call) wait() error {
	select {
	case <-c.alarm.News:
		return nil
	case <-c.ctx.Done():
		return context.Cause(c.ctx)
	case <-c.callerDone:
	case <-c.alarm.Timer.Chan():
	}
	more, err := c.grantOvertime()
	if err != nil {
		return err
	}
	if !c.overdue {
		c.overdue = true
		c.transport.overdue.Add(1)
	}
	if crowd := c.transport.overdue.Load(); crowd > batchsize.Default {
		more = max(more, time.Duration(crowd)*overtimeSpacing)
		if c.options.Caller != nil {
			c.callerDone = c.options.Caller.Done()
		}
	}
	c.alarm.Set(c.transport.clock, more)
	return nil
}

// grantOvertime returns how much longer to wait after the timer has fired, or else why not.
func (c *call) grantOvertime() (time.Duration, error) {
	t := c.transport
	now := t.now()
	wait := broadcast.Wait{Timeout: c.timeout, Waited: now - c.began, Silence: forever}
	c.mu.Lock()
	replied := c.replied
	wait.Settled = c.req.Op == protocol.OpRelease && broadcast.Decided(len(t.routes), int(c.answered), int(c.done))
	c.mu.Unlock()
	for i := range t.routes {
		if replied>>i&1 == 0 {
			wait.Silence = min(wait.Silence, c.workerAt(i).checkSilence(now, c.timeout))
		}
	}
	excusable := t.config.ChecksStarvation && wait.Silence >= c.timeout && c.excuses < maxExcuses
	if excusable && starved(c.timeout) {
		c.excuses++
		wait.Silence = 0
	}
	switch more, overloaded := c.options.Overtime(wait); {
	case more > 0:
		return more, nil
	case overloaded:
		return 0, protocol.ErrOverloaded
	}
	return 0, protocol.ErrNoAnswer
}

// starved reports whether goroutines wait for a processor so long that a node's answer may have arrived
// without being read. The scheduler's run queue is one of our own queues too.
func starved(timeout time.Duration) bool {
	began := time.Now()
	runtime.Gosched()
	return time.Since(began) > timeout/50
}

// giveUp yields a failure for each node that has not replied.
func (c *call) giveUp(replied uint64, why error, yield func(protocol.Reply) bool) {
	protocol.Silence(len(c.transport.routes), replied, why, func(r protocol.Reply) bool {
		if why == protocol.ErrNoAnswer { // the other reasons say nothing about the node
			c.silent |= 1 << r.Node
			r.Err = c.workerAt(r.Node).noAnswer()
		}
		return yield(r)
	})
}

func (c *call) wake() {
	select {
	case c.alarm.News <- struct{}{}:
	default: // the caller is about to look
	}
}

// collect returns the replies after the first ones, which the caller has read, and which nodes have
// replied. Enough means that the caller has enough replies, if these nodes are stuck.
func (c *call) collect(read int, stuck uint64) (replies []protocol.Reply, replied uint64, enough bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stuck = stuck
	return c.replies[read:], c.replied, c.enough()
}

func (c *call) enough() bool {
	return protocol.Enough(len(c.transport.routes), int(c.answered), c.replied, c.stuck)
}

// callerLeft reports whether the caller has stopped waiting.
func (c *call) callerLeft() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.left
}

// Receive implements Receiver.
func (c *call) Receive(r protocol.Reply) {
	defer c.transport.routes[r.Node].unpin(&c.req)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.replies = append(c.replies, r)
	c.replied |= 1 << r.Node
	if r.Status != protocol.Failed {
		c.answered++
	}
	if r.Status == protocol.Done {
		c.done++
	}
	// An acquire may be decided when half of the nodes have replied. A release needs them all.
	decisive := c.req.Op != protocol.OpRelease && 2*len(c.replies) >= len(c.transport.routes)
	if c.left {
		c.reportMissed(r)
	} else if decisive || c.enough() {
		c.wake()
	}
}

// leave reports the failures among the replies that the caller has not read. It has read the
// first ones, and reads no more.
func (c *call) leave(read int) {
	if c.overdue {
		c.transport.overdue.Add(-1)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.left = true
	for _, r := range c.replies[read:] {
		c.reportMissed(r)
	}
}

// reportMissed reports a failure that the caller has not read. A request that its own caller
// withdrew has not failed.
func (c *call) reportMissed(r protocol.Reply) {
	t, known := c.transport, c.silent>>r.Node&1 == 1
	if r.Status == protocol.Failed && !known && BlamesNode(r.Err) && t.missed != nil {
		clock.Go(t.clock, func() { t.missed(c.ctx, &c.req, r) }) // the worker's mutex may be held
	}
}
