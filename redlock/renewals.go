package redlock

// The side of the gate that renewals pass.

import (
	"container/heap"
	"errors"
	"math/bits"
	"slices"
	"time"

	"driftlock/clock"
)

// renew runs the renewal of w, and then those that wait. If no slot is free, it leaves w to the goroutines
// that have one. A renewal that is early, by WithRenewInterval, runs only if slots are to spare: otherwise
// renew returns false.
func (g *gate) renew(w *watch, early bool) (accepted bool) {
	r := renewal{w, w.token.ValidUntil()}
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
func (g *gate) hasSlotFor(w *watch, slots int) bool {
	for _, n := range g.renewalsByTTL[:ttlClass(w.ttl)+1] {
		slots -= int(n)
	}
	return slots > 0
}

func (g *gate) countRenewal(w *watch, n int32) {
	g.renewals += int(n)
	g.renewalsByTTL[ttlClass(w.ttl)] += n
}

// ttlClass grows by one when the TTL doubles.
func ttlClass(ttl time.Duration) int { return bits.Len64(uint64(ttl)) }

func (g *gate) runRenewals(w *watch) {
	for w != nil {
		w = g.nextRenewal(w, w.renew())
	}
}

// nextRenewal takes the result of a renewal, and returns the watch that gets its slot, if any. The number
// of slots may have changed meanwhile.
func (g *gate) nextRenewal(done *watch, err error) (next *watch) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.failing = errors.Is(err, ErrNoQuorum)
	g.countRenewal(done, -1)
	for len(g.due) > 0 && g.hasSlotFor(g.due[0].watch, g.renewalSlots()) {
		w := heap.Pop(&g.due).(renewal).watch
		if g.countRenewal(w, 1); next == nil {
			next = w
		} else {
			clock.Go(w.lock.clock, func() { g.runRenewals(w) })
		}
	}
	g.admit()
	return next
}

// beginDueExtend counts an extend that its lock needs now. The user's extends take no slot, but they too
// can fill the gate.
func (g *gate) beginDueExtend() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.dueExtends++
}

func (g *gate) endDueExtend(outage bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.dueExtends--
	g.failing = outage
	g.admit()
}

type renewal struct {
	watch    *watch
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
