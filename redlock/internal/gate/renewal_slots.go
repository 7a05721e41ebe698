package gate

// The side of the gate that renewals pass.

import (
	"container/heap"
	"math/bits"
	"slices"
	"time"

	"driftlock/clock"

	"github.com/jonboulle/clockwork"
)

// A Watch renews one lock.
type Watch interface {
	TTL() time.Duration
	Clock() clockwork.Clock
	Renew() (outage bool)
}

// Renew runs the renewal of w, and then those that wait. If no slot is free, it leaves w to the goroutines
// that have one. A renewal that is early, by WithRenewInterval, runs only if slots are to spare: otherwise
// Renew returns false.
func (g *Gate) Renew(w Watch, deadline time.Time, early bool) (accepted bool) {
	r := renewal{w, deadline}
	g.mu.Lock()
	switch slots := g.renewalSlots(); {
	case early && (2*g.renewals >= slots || len(g.due) > 0):
		g.mu.Unlock()
		return false
	case !g.hasSlotFor(w, slots) || len(g.due) > 0 && g.due[0].deadline.Before(r.deadline):
		heap.Push(&g.due, r)
		g.mu.Unlock()
		return true
	}
	g.countRenewal(w, 1)
	g.mu.Unlock()
	g.runRenewals(w)
	return true
}

// hasSlotFor does not count the renewals of longer TTLs. They may wait in a lane for longer than the lock of w
// lasts. The caller holds mu.
func (g *Gate) hasSlotFor(w Watch, slots int) bool {
	for _, n := range g.renewalsByTTL[:ttlClass(w.TTL())+1] {
		slots -= int(n)
	}
	return slots > 0
}

func (g *Gate) countRenewal(w Watch, n int32) {
	g.renewals += int(n)
	g.renewalsByTTL[ttlClass(w.TTL())] += n
}

// ttlClass grows by one when the TTL doubles.
func ttlClass(ttl time.Duration) int { return bits.Len64(uint64(ttl)) }

func (g *Gate) runRenewals(w Watch) {
	for w != nil {
		w = g.passSlotOn(w, w.Renew())
	}
}

// passSlotOn takes the result of a renewal, and returns the watch that gets its slot, if any. The number
// of slots may have changed meanwhile.
func (g *Gate) passSlotOn(done Watch, outage bool) (next Watch) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.failing = outage
	g.countRenewal(done, -1)
	for len(g.due) > 0 && g.hasSlotFor(g.due[0].watch, g.renewalSlots()) {
		w := heap.Pop(&g.due).(renewal).watch
		if g.countRenewal(w, 1); next == nil {
			next = w
		} else {
			clock.Go(w.Clock(), func() { g.runRenewals(w) })
		}
	}
	g.admit()
	return next
}

// An Urgency is how many slots an extend in flight counts for.
type Urgency int

const (
	Due  Urgency = 1              // its lock has used a third of its validity
	Late Urgency = renewalBatches // two thirds. It can't wait behind others, so one batch of them fills the gate
)

// BeginExtend counts an extend that its lock needs now. The user's extends take no slot, but they too
// can fill the gate.
func (g *Gate) BeginExtend(u Urgency) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.extends += u
}

// EndExtend undoes BeginExtend.
func (g *Gate) EndExtend(u Urgency, outage bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.extends -= u
	g.failing = outage
	g.admit()
}

type renewal struct {
	watch    Watch
	deadline time.Time
}

// A renewalHeap has the earliest deadline on top.
type renewalHeap []renewal

func (h renewalHeap) Len() int           { return len(h) }
func (h renewalHeap) Less(i, j int) bool { return h[i].deadline.Before(h[j].deadline) }
func (h renewalHeap) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *renewalHeap) Push(x any)        { *h = append(*h, x.(renewal)) }

func (h *renewalHeap) Pop() any {
	last := len(*h) - 1
	r := (*h)[last]
	*h = slices.Delete(*h, last, last+1)
	return r
}
