package inject

import (
	"context"
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/scenario"
)

// This file pauses or crashes the machine that makes a call. For a SET that c1 sends at 2s, and whose reply takes 1ms, the kind
// of the fault chooses one of three moments:
//
//	2s        before the call   the server gets the SET only after the pause
//	2s+3µs    in flight         the server executes the SET, and its reply waits for c1
//	2.001s    after the call    c1 has the reply, but has not used it yet

// afterSending is longer than writing a request takes, and shorter than a round trip.
const afterSending = clock.Duration(3 * time.Microsecond)

// A machineFault is an aimed pause or crash, and the process whose call has triggered it.
type machineFault struct {
	world  *world.World
	fault  *aimedFault
	caller *world.Process
	others []*aimedFault // the faults that are not injected as a call is sent, among them the preemptions
}

// injectAround injects the fault before or during a call. If its moment is after the call, injectAround returns the function
// to call then, and otherwise nil.
func (m machineFault) injectAround(c *history.Call) (after func()) {
	kind, soon := m.fault.kind, clock.Duration(m.world.Now)+afterSending
	switch {
	case kind.Moment == fault.BeforeCall:
		m.stopCaller()
	case kind.Moment == fault.InFlight && m.canBeInFlight(c):
		m.world.Inject(m.at(soon))
	case kind.Like == fault.Crash && c.Trip.IsMail: // a letter need not get a reply
		client, _ := m.world.Of(m.caller)
		m.world.Await(int64(soon), func() {
			if !client.Dead && !m.world.IsOver() {
				m.world.NoteEnd(client.ID, m.fault.For)
				m.world.Inject(m.at(clock.Duration(m.world.Now)))
			}
		})
	default:
		m.fault.inFlight++
		return m.injectAfterReply
	}
	return nil
}

// canBeInFlight reports whether a pause may begin before the reply to a call arrives. That is the usual choice, because a lock
// reads its clock before it returns, so a pause after its reply would come after its last check. But in a service, the pause
// of a Redis command waits for the reply, so that it trips no read timeout.
func (m machineFault) canBeInFlight(c *history.Call) bool {
	if event.IsLocal(c.Name) {
		return false
	}
	return !c.IsCommand() || !rules.IsService(&m.world.Scenario)
}

// injectAfterReply stops the caller once the last of the calls that the fault has hit has returned.
func (m machineFault) injectAfterReply() {
	w, f := m.world, m.fault
	w.Driver().Enter(m.caller, history.Faulted, "")
	defer w.EndTurn()
	f.inFlight--
	if f.inFlight > 0 || w.IsOver() {
		return
	}
	if f.kind.Like == fault.Crash {
		client, _ := w.Of(m.caller)
		w.NoteEnd(client.ID, f.For)
	}
	m.stopCaller()
	if f.kind.Moment == fault.BeforeCheck {
		_ = w.Driver().Wait(context.Background(), m.caller, 1) // it fails only when the run is over
	}
}

// stopCaller pauses or crashes the caller's machine, and returns when the machine runs again.
func (m machineFault) stopCaller() {
	begins := clock.Duration(m.world.Now)
	if m.fault.kind.Like == fault.Pause && m.otherGoroutineGoesFirst() {
		begins += afterSending
	}
	m.world.Inject(m.at(begins))
	m.world.AwaitHealing(m.caller)
}

// otherGoroutineGoesFirst reports whether a goroutine of the caller's machine is writing a request, or has just been preempted.
func (m machineFault) otherGoroutineGoesFirst() bool {
	client, _ := m.world.Of(m.caller)
	isPreemption := func(f *aimedFault) bool {
		return f.kind.Victim == fault.Goroutine && f.injectedAt == m.world.Now && f.On == client.Conf.Name
	}
	return m.world.IsWriting(client) || slices.ContainsFunc(m.others, isPreemption)
}

// at returns the fault with a fixed time.
func (m machineFault) at(begins clock.Duration) scenario.Fault {
	f := m.fault
	return scenario.Fault{Kind: f.kind.Like, On: f.On, At: begins, For: f.For, Strict: f.Strict}
}
