package gate

// The side of the gate that attempts to acquire pass.

import (
	"time"

	"github.com/jonboulle/clockwork"
)

// A Slot is the permission for one attempt. The zero Slot is none.
type Slot struct {
	gate  *Gate
	claim *claim // nil unless it came from a reserve
}

// A Verdict is how the wait of a ticket has ended. It is zero if the ticket gave up.
type Verdict struct {
	Slot   Slot
	Outage error     // what another attempt has found
	Since  time.Time // when that one started
}

// Admitted reports whether the attempt may start. Its caller must then leave the slot.
func (v *Verdict) Admitted() bool { return v.Slot.gate != nil }

// TryEnter takes a slot if one is free and no attempt waits.
func (g *Gate) TryEnter() (_ Slot, ok bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.tickets.len == 0 && g.attempts < g.attemptSlots() && !g.full() {
		g.attempts++
		return Slot{gate: g}, true
	}
	return Slot{}, false
}

// Join queues a ticket. Its caller then waits for Wake, and calls Withdraw.
func (g *Gate) Join(k *Ticket) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.tickets.add(k)
	g.admit()
}

// Withdraw ends the wait of a ticket, if nothing else has.
func (g *Gate) Withdraw(k *Ticket) *Verdict {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.tickets.remove(k)
	return &k.verdict
}

// A Grant is a lock that an attempt got.
type Grant interface{ Valid() bool }

// Leave frees the slot. Granted is nil if the attempt has failed. Only the first call counts.
func (s *Slot) Leave(granted Grant) {
	g := s.gate
	if g == nil {
		return
	}
	s.gate = nil
	g.mu.Lock()
	defer g.mu.Unlock()
	g.attempts--
	s.claim.settle(granted)
	g.admit()
}

// admit gives the free slots to the attempts that wait. The caller holds mu.
func (g *Gate) admit() {
	if g.tickets.len == 0 && g.reserves == nil {
		return
	}
	full := g.full()
	if !full {
		g.reserves = nil // the locks that came from them are renewed in time, like all others
	} else if g.reserves == nil {
		g.reserves = reserves{}
	}
	for g.tickets.len > 0 && g.attempts < g.attemptSlots() {
		var k *Ticket
		if !full {
			k = g.tickets.takeTurn()
		} else if k = g.reserves.admit(&g.tickets, g.batch(), g.booked); k == nil {
			return
		}
		g.attempts++
		k.verdict.Slot.gate = g
		g.tickets.call(k)
	}
}

// ShareOutage fails the attempts that wait, up to one with a longer node timeout than that of the slot's attempt.
// Requests that were in flight together have seen the same silence, so only the first of them counts.
func (s *Slot) ShareOutage(c clockwork.Clock, outage error, start time.Time, timeout time.Duration) {
	g := s.gate
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.tickets.len == 0 || start.Before(g.lastOutage) {
		return
	}
	g.lastOutage = c.Now()
	for k := g.tickets.oldest(); k != nil && k.Timeout <= timeout; k = g.tickets.oldest() {
		k.verdict = Verdict{Outage: outage, Since: start}
		g.tickets.call(k)
	}
}
