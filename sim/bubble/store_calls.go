package bubble

import (
	"context"
	"fmt"
	"time"

	"driftlock/internal/model/date"
	"driftlock/internal/model/rules"
	"driftlock/sim/history"
)

// This file records the calls on a connection to a store. A reply is recorded when the store sends it, because a statement
// that has committed matters also if its client never learns that.

// storeCalls are those of the end that has dialled.
type storeCalls struct {
	rules.Conversation
	open   []storeCall // that the store has not answered
	unread []func()    // what is left to do for the others when the client reads
}

type storeCall struct {
	n        int // in the history
	answered func(reply string)
}

// slowAnswer is the time after which an answer gets a line of its own, because the line of its call is far away.
const slowAnswer = 250 * time.Millisecond

// callsTo returns nil unless a port of a client is that of a store.
func (d *machineDriver) callsTo(client, port int) *storeCalls {
	if store := d.w.Rules().Stores[d.w.Scenario.Clients[client].Name]; store != nil && store.Port() == port {
		return &storeCalls{Conversation: store.Converse()}
	}
	return nil
}

// callStore is for a write of the client.
func (s *socket) callStore(b []byte) {
	if call, ok := s.calls.Sent(b); ok {
		s.calls.open = append(s.calls.open, s.announce(call))
	}
}

func (s *socket) announce(call history.Call) storeCall {
	answered := s.request(context.Background(), call, "")
	return storeCall{len(s.d.w.History.Calls) - 1, answered}
}

// answerCalls is for a write of the store to this socket.
func (s *socket) answerCalls(b []byte, store *socket) {
	w, calls := s.d.w, s.calls
	for _, answer := range calls.Answered(b) {
		if answer.Unannounced != nil {
			calls.unread = append(calls.unread, func() { s.finish(s.announce(*answer.Unannounced), answer) })
			continue
		}
		c := calls.open[0]
		if !w.History.Closed {
			call := &w.History.Calls[c.n]
			if took := time.Duration(s.d.Now() - call.At); took > slowAnswer {
				text := fmt.Sprintf("answers the %s that %s has sent at %v: %s", call.Name, s.kernel.Client.Conf.Name,
					time.Duration(call.At), answer.Reply)
				w.Record(store.p, history.Event{Kind: history.Noted}, "", "", text)
				answer.Reply += fmt.Sprint(" after ", took.Round(time.Millisecond))
			}
			call.Reply, call.Result = answer.Reply+" (not received)", answer.Result
		}
		calls.open, calls.unread = calls.open[1:], append(calls.unread, func() { s.finish(c, answer) })
	}
}

func (s *socket) finish(c storeCall, answer rules.Answer) {
	if h := &s.d.w.History; !h.Closed {
		h.Calls[c.n].Result = answer.Result
	}
	c.answered(answer.Reply)
}

// read is for a read of the client that has returned data.
func (calls *storeCalls) read() {
	unread := calls.unread
	calls.unread = nil
	for _, finish := range unread {
		finish()
	}
}

// Store implements supervision.Program.
func (p process) Store(host string) (_ rules.Store, now time.Time) {
	p.d.fleet.Acquire()
	w := p.d.w
	for id, c := range w.Scenario.Clients {
		if c.Name == host {
			now = time.Unix(0, date.Epoch(w.Scenario.Date)+w.Current(id).Wall.At(p.d.Now()))
		}
	}
	return w.Rules().Stores[host], now
}

// Misused implements supervision.Program.
func (p process) Misused(message string) {
	if !p.d.w.Rules().Misused(message) {
		p.Panicked(message)
	}
}
