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
// This file has the drivers' entry points. A call goes either to a Redis server ([Injector.Aim]), or to a peer: another
// simulated program, such as an HTTP server or a database ([Injector.Send]). sending.go decides which faults a call
// triggers, machine_fault.go pauses or crashes the caller, and points.go injects faults in the middle of the code.
package inject

import (
	"cmp"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/goruntime/callsite"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/callinfo"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

// An Injector has the state of a world's aimed faults.
type Injector struct {
	world  *world.World   // the simulation: its time, its machines, and the history that it records
	faults []aimedFault   // in the order of the scenario
	index  faultIndex     // finds the faults that wait for a call. Its list "others" has those that are injected elsewhere
	sites  callsite.Sites // a cache of call sites for points.go, which outlasts a run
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
	case fault.Server: // as when it answers with errors for a while
		node := in.world.Scenario.Nodes[server]
		name := cmp.Or(node.Alias, node.Name)
		in.world.Inject(scenario.Fault{Kind: kind.Like, On: name, At: clock.Duration(in.world.Now), For: aimed.For})
	case fault.Write: // a failover that loses the write. The empty rule leaves the reply alone, and the failover follows it
		const atReply = true
		client.Disturb(server, atReply, network.Rule{})
	default: // the request or its reply is late, or is lost if the fault has no duration
		atReply := kind.Victim == fault.Reply
		client.Disturb(server, atReply, network.Rule{Late: aimed.For, Drop: aimed.For == 0})
	}
}

// Send injects the faults that wait for a message from p to the peer with the index to, and adds the call to the history.
// Only the driver can delay or lose its own messages, so Send calls disturb for such a fault. It returns the call's position
// in the history, and a function like that of Aim.
func (in *Injector) Send(p *world.Process, to int, c history.Call, disturb func(scenario.Aimed)) (position int, returned func()) {
	w := in.world
	client, process := w.Of(p)
	c.At, c.ToPeer = w.Now, true
	if to != client.ID && !c.Trip.IsAside { // IsAside exempts a call, such as a statement that could not even be prepared
		in.crashReceiver(to, &c)
		s := sending{injector: in, caller: p, server: world.AllServers, calls: []history.Call{c}, disturb: disturb}
		returned = s.injectFaults()
	}

	// The history gets an event for its timeline, and the call itself in its list of calls.
	w.Note(&history.Event{
		Kind: history.Requested, Client: int16(client.ID), Node: int16(w.Scenario.PlaceOf(to)), Proc: int16(process),
		Note: w.History.Number(c.Text),
	})
	position = len(w.History.Calls)
	w.Called(p, c)
	return position, returned
}

// Request is like Send, for a request that gets a reply on its connection. The driver must call answered before the code
// sees that reply. That completes the call in the history, and injects the faults that come after it.
func (in *Injector) Request(p *world.Process, to int, c history.Call, disturb func(scenario.Aimed)) (answered func(reply string)) {
	w := in.world
	position, returned := in.Send(p, to, c, disturb)
	return func(reply string) {
		if position < len(w.History.Calls) && !w.History.Closed { // a reply may arrive after the run has ended
			call := &w.History.Calls[position]
			call.Reply = reply
			call.Result = cmp.Or(call.Result, history.Succeeded) // a database may already have set the result
			call.Trip.Returned = callinfo.Instant{Step: w.History.Len(), At: w.Now}
			w.Rules().Output.Notes.Answer(position, w.Now) // for the search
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
			f.record(w, c, w.CallLog.NoteStack())
			w.NoteEnd(to, 0) // with 0, its program never starts again
			w.Inject(scenario.Fault{Kind: f.kind.Like, On: f.On, At: clock.Duration(w.Now)})
		}
	}
}

// DelayCommit returns how long a database must wait before it commits the writes of a call that p has made. The call is given
// by its position in the history.
func (in *Injector) DelayCommit(p *world.Process, position int) time.Duration {
	w := in.world
	w.Rules().Output.Notes.Commit(position) // so that the search knows that it can delay this commit
	call := &w.History.Calls[position]
	call.Trip.Wrote = true
	for _, f := range in.index.others {
		if f.kind.Victim != fault.Commit || f.wasInjected() {
			continue
		}
		if f.waitsFor(w, p, call) && f.countIsReached() {
			f.record(w, call, w.CallLog.StackOfCall(position))
			return time.Duration(f.For)
		}
	}
	return 0
}
