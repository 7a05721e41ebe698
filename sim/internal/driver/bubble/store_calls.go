package bubble

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"time"

	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/callinfo"
	"driftlock/sim/internal/run/config"
	"driftlock/sim/internal/run/inject"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/scenario"
)

// A simulated database gets only bytes from its clients, but the history needs statements and their results. This file
// records them as they pass through a connection. A reply is recorded when the store sends it, because a statement that
// has committed matters even if its client never learns that:
//
//	2s      c1 writes COMMIT to its socket. callStore adds a call to the history
//	2.001s  the store answers. answerCalls gives the call its reply, followed by "(not received)"
//	2.002s  c1 reads the answer, and finish removes that remark. If the reply is lost, the remark stays
//
// The store also asks here whether an aimed fault delays its commit, or makes its statement time out.

// storeCalls are the calls on one connection to a store. They belong to the client's socket.
type storeCalls struct {
	config.Conversation
	open    []*storeCall // that the store has not answered
	unread  []func()     // what is left to do for the others when the client reads
	session int          // see callinfo.Trip

	timesOut *storeCall // the open call that a statement timeout has hit, until the store has learned that; mostly nil
}

type storeCall struct {
	n        int                // in the history
	answered func(reply string) // nil while a pause holds up the call, which the store may end meanwhile
}

// slowAnswer is the time after which an answer says how long it has taken.
const slowAnswer = 250 * time.Millisecond

// callsTo returns the storeCalls for a new connection to a port of a machine, or nil if no store listens there.
func (d *machineDriver) callsTo(client, port int) *storeCalls {
	if store := d.w.Rules().Stores[d.w.Scenario.Clients[client].Name]; store != nil && store.Port() == port {
		return &storeCalls{Conversation: store.Converse()}
	}
	return nil
}

// callStore records the call, if any, that the client sends by writing b.
func (s *socket) callStore(b []byte) {
	if call, ok := s.calls.Sent(b); ok {
		c := new(storeCall)
		s.calls.open = append(s.calls.open, c)
		*c = *s.announce(call)
	}
}

func (s *socket) announce(call history.Call) *storeCall {
	answered := s.request(context.Background(), call, "")
	h := &s.d.w.History
	if !h.Closed {
		s.calls.session = cmp.Or(s.calls.session, len(h.Calls))
		h.Calls[len(h.Calls)-1].Trip.Session = s.calls.session
	}
	return &storeCall{len(h.Calls) - 1, answered}
}

// endSession records when a session has ended. It is called when the store's end of the connection is closed.
func (s *socket) endSession() {
	caller, h := s.peers.dialled[s.kernel.Remote], &s.d.w.History
	if caller != nil && caller.calls != nil && caller.calls.session > 0 && !h.Closed {
		first := &h.Calls[caller.calls.session-1].Trip
		first.Closed = cmp.Or(first.Closed, callinfo.Instant{Step: h.Len(), At: s.d.Now()})
	}
}

// answerCalls records the answers that the store sends to this socket by writing b.
func (s *socket) answerCalls(b []byte) {
	w, calls := s.d.w, s.calls
	for _, answer := range calls.Answered(b) {
		if call := answer.Unannounced; call != nil {
			// A statement that can never work counts as a request, so that the search notices it.
			call.Trip.IsRefused, call.Trip.IsAside = true, answer.Result != history.Errored
			calls.unread = append(calls.unread, func() { s.finish(s.announce(*call), answer) })
			continue
		}
		c := calls.open[0]
		if !w.History.Closed && c.answered != nil {
			call := &w.History.Calls[c.n]
			if took := time.Duration(s.d.Now() - call.At); took > slowAnswer {
				answer.Reply += fmt.Sprint(" after ", took.Round(time.Millisecond))
			}
			call.Reply, call.Result = answer.Reply+" (not received)", answer.Result
			call.Trip.Wrote, call.Trip.IsRefused = call.Trip.Wrote || answer.Wrote, answer.IsRefused
			call.Trip.Truth = answer.Truth
			s.d.noteServed(c.n)
		}
		calls.open, calls.unread = calls.open[1:], append(calls.unread, func() { s.finish(c, answer) })
	}
}

func (s *socket) finish(c *storeCall, answer config.Answer) {
	if c.answered == nil {
		return
	}
	if h := &s.d.w.History; !h.Closed {
		h.Calls[c.n].Result = answer.Result
	}
	if answer.Unannounced != nil {
		s.d.noteServed(c.n)
	}
	c.answered(answer.Reply)
}

// read completes the calls that the store has answered. It is called when a read of the client has returned data.
func (calls *storeCalls) read() {
	unread := calls.unread
	calls.unread = nil
	for _, finish := range unread {
		finish()
	}
}

// Commits implements world.Program. The store works on the oldest call that it has not answered.
func (p process) Commits(client fmt.Stringer) <-chan struct{} {
	address, _ := client.(*net.TCPAddr)
	w, s := p.d.w, p.acquirePeers().dialled[address]
	if w.History.Closed || s == nil || s.calls == nil {
		return nil
	}
	if len(s.calls.open) == 0 || s.calls.open[0].answered == nil {
		return nil
	}
	n := s.calls.open[0].n
	delay := inject.Of(p.d.w).DelayCommit(s.p, n)
	if delay == 0 {
		return nil
	}
	text := fmt.Sprintf("has executed the %s of %s, and commits it %v later", w.History.Calls[n].Name, s.kernel.Client.Conf.Name, delay)
	w.Record(p.p, history.Event{Kind: history.Noted}, "", "", text)
	due := make(chan struct{})
	w.Schedule(p.d.Now()+int64(delay), func() { close(due) })
	return due
}

// disturb applies an aimed fault to the request that the socket is about to send.
func (s *socket) disturb(a scenario.Aimed) {
	if fault.Aimed(a.Kind).Victim != fault.Statement {
		s.kernel.Disturb(a)
	} else if open := s.calls.open; len(open) > 0 && open[len(open)-1].answered == nil { // or it has failed as it was prepared
		s.calls.timesOut = open[len(open)-1]
	}
}

// TimesOut implements world.Program. The store works on the oldest call that it has not answered.
func (p process) TimesOut(client fmt.Stringer) bool {
	address, _ := client.(*net.TCPAddr)
	s := p.acquirePeers().dialled[address]
	if s == nil || s.calls == nil || len(s.calls.open) == 0 || s.calls.open[0] != s.calls.timesOut {
		return false
	}
	s.calls.timesOut = nil
	return true
}

// Store implements world.Program.
func (p process) Store(host string) (state world.StoreState) {
	p.d.fleet.Acquire()
	w := p.d.w
	w.Rules().Output.Notes.ReadStore()
	for id, c := range w.Scenario.Clients {
		if c.Name == host {
			state.Now = time.Unix(0, arith.Epoch(w.Scenario.Date)+w.Current(id).Wall.At(p.d.Now()))
			state.Store, state.Down = w.Rules().Stores[host], w.Current(id).Dead
		}
	}
	return state
}

// Misused implements world.Program.
func (p process) Misused(message string) {
	if !p.d.w.Rules().Misused(message) {
		p.Panicked(message)
	}
}
