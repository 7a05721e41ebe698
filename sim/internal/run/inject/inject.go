// Package inject injects the aimed faults of a scenario. An aimed fault has no fixed time. It waits for a call of a client's
// code, or for a point at which that code reads the clock or locks a mutex, and is injected there.
//
// Take the fault "pause c1 for 11s before its second SET of the key stock". The driver that carries c1's calls shows each one
// to the [Injector] before it sends it:
//
//	0.2s  c1 sends GET stock   no match
//	0.3s  c1 sends SET stock   the first match, which is only counted
//	4.0s  c1 sends SET stock   the second match: c1 is paused until 15s, and the history records the injection
//
// This file has the state of the faults, and the drivers' entry points. sending.go decides which faults a call triggers,
// machine_fault.go pauses or crashes the caller, and points.go injects faults in the middle of the code.
package inject

import (
	"cmp"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/run/callinfo"
	"driftlock/sim/internal/run/callsite"
	"driftlock/sim/internal/run/debugger"
	"driftlock/sim/internal/run/history"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

// An Injector has the state of a world's aimed faults.
type Injector struct {
	world  *world.World
	faults []aimedFault // in the order of the scenario
	index  faultIndex
	sites  callsite.Places // a cache that outlasts a run
}

// New returns the Injector for a world.
func New(w *world.World) world.Injector { return &Injector{world: w} }

// Of returns the Injector that New has made for a world.
func Of(w *world.World) *Injector { return w.Injector().(*Injector) }

// Reset prepares the faults of the world's next scenario.
func (in *Injector) Reset() {
	in.faults = nil
	for i, aimed := range in.world.Scenario.Aimed {
		in.faults = append(in.faults, aimedFault{Aimed: aimed, position: i, kind: fault.Aimed(aimed.Kind), injectedAt: notYet})
	}
	in.index = newFaultIndex(in.faults)
}

// Aim injects the faults that wait for calls which p is about to send to a server, or to world.AllServers. Unless the result
// is nil, the driver must call it when the calls have returned.
func (in *Injector) Aim(p *world.Process, server int, calls ...history.Call) (returned func()) {
	if len(in.faults) == 0 {
		return nil
	}
	disturb := func(aimed scenario.Aimed) {
		for node := range in.world.Scenario.Nodes {
			if node == server || server == world.AllServers {
				in.disturbServer(p, node, aimed)
			}
		}
	}
	s := sending{injector: in, caller: p, server: server, calls: calls, disturb: disturb}
	return s.injectFaults()
}

// disturbServer applies a fault to a server, or to the next message between p and that server.
func (in *Injector) disturbServer(p *world.Process, server int, aimed scenario.Aimed) {
	client, _ := in.world.Of(p)
	switch kind := fault.Aimed(aimed.Kind); kind.Victim {
	case fault.Server:
		node := in.world.Scenario.Nodes[server]
		name := cmp.Or(node.Alias, node.Name)
		in.world.Inject(scenario.Fault{Kind: kind.Like, On: name, At: clock.Duration(in.world.Now), For: aimed.For})
	case fault.Write:
		client.Disturb(server, true, network.Rule{})
	default:
		client.Disturb(server, kind.Victim == fault.Reply, network.Rule{Late: aimed.For, Drop: aimed.For == 0})
	}
}

// Send is Aim for a message to another client, and also records the call. Disturb applies a fault to the message, or to its
// reply. Send returns the position of the call in the history.
func (in *Injector) Send(p *world.Process, to int, c history.Call, disturb func(scenario.Aimed)) (position int, returned func()) {
	w := in.world
	client, process := w.Of(p)
	c.At, c.ToPeer = w.Now, true
	if to != client.ID && !c.Trip.IsAside {
		in.crashReceiver(to, &c)
		s := sending{injector: in, caller: p, server: world.AllServers, calls: []history.Call{c}, disturb: disturb}
		returned = s.injectFaults()
	}
	w.Note(&history.Event{
		Kind: history.Requested, Client: int16(client.ID), Node: int16(w.Scenario.PlaceOf(to)), Proc: int16(process),
		Note: w.History.Number(c.Text),
	})
	position = len(w.History.Calls)
	w.Called(p, c)
	return position, returned
}

// Request is Send for a request on a connection. The driver must call the result with the reply, before the code sees the reply.
func (in *Injector) Request(p *world.Process, to int, c history.Call, disturb func(scenario.Aimed)) (answered func(reply string)) {
	w := in.world
	position, returned := in.Send(p, to, c, disturb)
	return func(reply string) {
		if position < len(w.History.Calls) && !w.History.Closed {
			call := &w.History.Calls[position]
			call.Reply = reply
			call.Result = cmp.Or(call.Result, history.Succeeded) // a database may already have set the result
			call.Trip.Returned = callinfo.Instant{Step: w.History.Len(), At: w.Now}
			w.Rules().Output.Notes.Answer(position, w.Now)
		}
		if returned != nil {
			returned()
		}
	}
}

// crashReceiver crashes the client to which a request is about to go, if a fault waits for that request.
func (in *Injector) crashReceiver(to int, c *history.Call) {
	w := in.world
	for _, f := range in.index.others {
		receiver := w.Current(to)
		if f.kind.Victim != fault.Receiver || f.wasInjected() || f.On != receiver.Conf.Name || !f.matches(w, c) {
			continue
		}
		if f.countIsReached() && !receiver.Dead {
			in.recordInjection(f, c, w.CallLog.NoteStack())
			w.NoteEnd(to, 0)
			w.Inject(scenario.Fault{Kind: f.kind.Like, On: f.On, At: clock.Duration(w.Now)})
		}
	}
}

// DelayCommit returns how long a database must wait before it commits the writes of a call that p has made. The call is given
// by its position in the history.
func (in *Injector) DelayCommit(p *world.Process, position int) time.Duration {
	w := in.world
	w.Rules().Output.Notes.Commit(position)
	call := &w.History.Calls[position]
	call.Trip.Wrote = true
	for _, f := range in.index.others {
		if f.kind.Victim != fault.Commit || f.wasInjected() {
			continue
		}
		if f.waitsFor(w, p, call) && f.countIsReached() {
			in.recordInjection(f, call, w.CallLog.StackOfCall(position))
			return time.Duration(f.For)
		}
	}
	return 0
}

// recordInjection marks a fault as injected, and adds the call that it has hit to the history. Stack is that call's number in
// the call log.
func (in *Injector) recordInjection(f *aimedFault, c *history.Call, stack int) {
	w := in.world
	f.injectedAt = w.Now
	if f.group != nil && !f.Every {
		f.group.waiting--
		f.group.injectedAt = w.Now
	}
	w.Cluster.Break().Pass(debugger.FirstFault)

	record := history.Strike{Aimed: f.Aimed, Index: f.position, Step: w.History.Len()}
	record.Call, record.Key, record.Site, record.From = c.Name, c.Key, c.Site, clock.Duration(w.Now)
	w.History.Strikes = append(w.History.Strikes, record)
	if c.Trip.IsMail {
		stack = c.Trip.Mail.Stack
	}
	w.CallLog.AddStrike(stack)

	// The stacks of this moment help a report only if the caller's own goroutine is running.
	inOtherGoroutine := f.kind.InCode() || f.kind.Victim == fault.Commit || c.Trip.IsMail
	if w.Mode().Inspect && !inOtherGoroutine {
		w.CallLog.AddTraces(world.Stacks(func(_, _ string) bool { return true }))
	}
}
