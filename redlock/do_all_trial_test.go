package redlock

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jonboulle/clockwork"

	"driftlock/internal/lock/batchsize"
)

// A steadyLane renews so many locks in a second.
type steadyLane struct{ locks int }

func (*steadyLane) BatchLimit() int                 { return batchsize.Default }
func (l *steadyLane) Throughput() batchsize.PerHour { return batchsize.Rate(l.locks, time.Second) }

// TestVerdictsOnSet: the lane renews 200 locks in a TTL, so the gate is overbooked above 80, and its limit is 140.
func TestVerdictsOnSet(t *testing.T) {
	const ttl = time.Second
	const goesOn, makesRoom, isRefused = "goes on", "makes room", "is refused"
	type step struct { // it ends with an overloaded attempt
		at           float64 // in TTLs
		held, others int
		want         string
	}
	type retreatAt struct{ ttls, size int }
	for name, c := range map[string]struct {
		keys      int
		wasFull   bool // at 0, when it asked for its first key
		retreat   retreatAt
		slowUntil float64 // until then, the lane renews half as many
		steps     []step
	}{
		"too large":     {keys: 150, steps: []step{{0, 20, 0, goesOn}, {1.9, 90, 0, goesOn}, {2, 95, 0, isRefused}}},
		"far too large": {keys: 300, steps: []step{{0, 20, 0, goesOn}, {0.9, 90, 0, goesOn}, {1, 95, 0, isRefused}}},
		"far too large, but in nobody's way": {keys: 150,
			steps: []step{{0, 20, 0, goesOn}, {5, 80, 0, goesOn}, {5.1, 81, 0, isRefused}}},
		"too large for a moment": {keys: 100, slowUntil: 2,
			steps: []step{{0, 30, 0, goesOn}, {1.9, 50, 0, goesOn}, {2.5, 90, 0, goesOn}}},
		"too slow":      {keys: 130, steps: []step{{0, 94, 0, goesOn}, {1.9, 94, 0, goesOn}, {3, 102, 0, isRefused}}},
		"keeps pace":    {keys: 130, steps: []step{{0, 94, 0, goesOn}, {3, 106, 0, goesOn}, {4.9, 106, 0, goesOn}}},
		"lacks one key": {keys: 111, steps: []step{{0, 110, 0, goesOn}, {7.9, 110, 0, goesOn}, {8, 110, 0, isRefused}}},
		"others have just left": {keys: 100,
			steps: []step{{0, 20, 0, goesOn}, {1, 82, 30, goesOn}, {3, 82, 0, goesOn}, {4.9, 82, 0, goesOn}}},
		"others come and go": {keys: 100,
			steps: []step{{0, 82, 0, goesOn}, {1, 82, 30, goesOn}, {2.5, 82, 0, goesOn}}},
		"others stay": {keys: 90, steps: []step{{5, 50, 60, goesOn}, {7, 50, 60, makesRoom}}},
		"others end slowly": {keys: 90,
			steps: []step{{0, 50, 60, goesOn}, {3, 50, 59, goesOn}, {7.9, 50, 59, goesOn}, {8, 50, 59, makesRoom}}},
		"the lock was full without it": {keys: 90, wasFull: true,
			steps: []step{{10, 50, 60, goesOn}, {21.9, 50, 60, goesOn}, {22, 50, 60, makesRoom}}},
		"the lock was full of a similar set": {keys: 90, wasFull: true, retreat: retreatAt{9, 60},
			steps: []step{{10, 50, 60, goesOn}, {13, 50, 60, makesRoom}}},
		"a small set has made room": {keys: 90, wasFull: true, retreat: retreatAt{9, 2},
			steps: []step{{10, 50, 60, goesOn}, {21.9, 50, 60, goesOn}}},
	} {
		clock, lane, l := clockwork.NewFakeClock(), &steadyLane{200}, new(core)
		l.clock, l.gate.Lanes = clock, []batchsize.Lane{lane}
		began, booked := clock.Now(), 0
		book := func(locks int) {
			for ; booked < locks; booked++ {
				l.gate.Book(ttl)
			}
			for ; booked > locks; booked-- {
				l.gate.Unbook(ttl)
			}
		}
		s := &waitingSet{ttl: ttl, watches: make([]atomic.Pointer[watch], c.keys)}
		for i := range c.keys {
			s.keys = append(s.keys, fmt.Sprintf("%03d", i))
		}
		if c.wasFull {
			book(81)
		}
		s.noteStart(l, s.keys[0])
		l.lastRetreat.Store(&retreat{at: began.Add(time.Duration(c.retreat.ttls) * ttl), size: c.retreat.size})
		for _, step := range c.steps {
			clock.Advance(time.Duration(step.at*float64(ttl)) - clock.Since(began))
			if lane.locks = 200; step.at < c.slowUntil {
				lane.locks = 100
			}
			book(step.held + step.others)
			for i := range step.held {
				s.watches[i].Store(new(watch))
			}
			got := goesOn
			if found := s.judge(l, s.keys[step.held], true); found != nil && found.refusal != nil {
				got = isRefused
			} else if found != nil {
				got = makesRoom
			}
			if got != step.want {
				t.Errorf("%s: at %+v, the set %s", name, step, got)
			}
		}
	}
}
