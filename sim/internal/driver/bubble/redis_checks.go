package bubble

import (
	"cmp"
	"runtime/debug"
	"slices"

	"driftlock/sim/internal/goruntime/callsite"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/internal/usercode/scheduler"
)

// A test's checks read Redis with the workload's own clients. Those may belong to a program that has crashed, or have
// connections that a fault has ended, and in p.Cleanup no message travels any more. So what a check writes to a
// connection does not cross the network: the server executes it at once, in a session of its own.

// BeginsCheck implements world.GoroutineDriver.
func (d *bubbleDriver) BeginsCheck(p, _ *world.Process) {
	id := callsite.Goroutine()
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.checks == nil {
		d.checks = map[string]*world.Process{}
	}
	d.checks[id] = p
}

// enterCheck also takes a goroutine that a check has started for a part of it, because go-redis dials in one.
func (d *bubbleDriver) enterCheck() bool {
	d.mu.Lock()
	p := (*world.Process)(nil)
	if len(d.checks) > 0 {
		stack := string(debug.Stack())
		p = cmp.Or(d.checks[callsite.GoroutineOf(stack)], d.checks[callsite.CreatorOf(stack)])
	}
	d.mu.Unlock()
	if p != nil {
		d.awaitTurn(p, history.Sent, "")
	}
	return p != nil
}

// BeginsCheck implements world.GoroutineDriver. A check has a machine of its own, and the variables of its author.
func (d *machineDriver) BeginsCheck(p, author *world.Process) {
	d.fleet.Acquire()
	if self := scheduler.CurrentProcess().(process); self.OwnsVariables() && p != author {
		c, _ := d.w.Of(author)
		self.program = d.fleet.programs[c.Slot]
		scheduler.Current().Join(self)
	}
	d.fleet.checking = append(d.fleet.checking, scheduler.Current())
}

func (d *machineDriver) enterCheck() bool {
	m := scheduler.Current()
	if m == nil {
		return false
	}
	d.fleet.Acquire()
	return slices.Contains(d.fleet.checking, m)
}

// serveCheck executes whole requests of a check. The caller must have exclusive access to the world.
func (c *conn) serveCheck(data []byte) {
	if c.ofChecks == nil {
		c.ofChecks = c.machine.AcceptDirect(c.p, c.receiveDirect)
		c.ofChecks.Execute(c.setup) // the client has had these replies
	}
	c.receiveDirect(c.ofChecks.Execute(data))
}

func (c *conn) receiveDirect(answer []byte) {
	_ = c.update("receive", func() { c.in.Write(answer) }) // a closed connection drops it
}
