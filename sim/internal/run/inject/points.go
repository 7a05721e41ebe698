package inject

import (
	"cmp"
	"slices"

	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/run/calllog"
	"driftlock/sim/internal/run/callsite"
	"driftlock/sim/internal/run/cluster"
	"driftlock/sim/internal/run/history"
	"driftlock/sim/internal/run/notes"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/internal/run/world"
)

// This file strikes the places where code reads the clock or locks a mutex with the scenario's aimed faults.

// A watcher does so for one program.
type watcher struct {
	*Striker
	client *cluster.Client
	own    []int // the numbers of its faults

	counts map[visitKey]visitCount

	// uncontended are the visits of one instant, which a survey notes if another goroutine wakes at that instant.
	uncontended []notes.Visit
}

type visitKey struct{ call, function string }

// A visitCount is that of the last instant with a visit.
type visitCount struct {
	at, from int64
	n        int
}

// maxUncontended bounds the visits that a watcher remembers of one instant.
const maxUncontended = 1000

// Watcher returns the watcher of a program, or nil if it needs none.
func (s *Striker) Watcher(c *cluster.Client) callsite.Watcher {
	x := &watcher{Striker: s, client: c, counts: map[visitKey]visitCount{}}
	for i, a := range s.aims {
		if a.kind.InCode() && a.On == c.Conf.Name {
			x.own = append(x.own, i)
		}
	}
	isNeeded := len(x.own) > 0 || s.w.Mode().Survey
	isUnderTest := c.Conf.Store == "" && !c.Conf.User
	if !isNeeded || !isUnderTest {
		return nil
	}
	return x
}

// IsActive implements callsite.Watcher.
func (x *watcher) IsActive(call string) bool {
	if x.w.IsOver() || x.w.Now >= rules.CalmFrom(&x.w.Scenario) {
		return false
	}
	return x.w.Mode().Survey || slices.ContainsFunc(x.own, func(i int) bool {
		return x.isDue(i) && (call == fault.AtClock || x.aims[i].kind.Victim == fault.Goroutine)
	})
}

// Place implements callsite.Watcher.
func (x *watcher) Place() callsite.Place { return x.places.OfHook() }

// isDue reports whether a fault waits for a place. A preemption strikes once, and a clock goes on ticking.
func (x *watcher) isDue(i int) bool {
	a := &x.aims[i]
	return int64(a.From) <= x.w.Now && (a.struckAt < 0 || a.kind.Victim == fault.Readings)
}

func (x *watcher) waitsAt(i int, victim fault.Victim, at callsite.Point) bool {
	a := &x.aims[i]
	if a.kind.Victim != victim || !x.isDue(i) {
		return false
	}
	// An empty call or key matches any. The key names a function.
	matchesCall := a.Call == "" || a.Call == at.Call
	return matchesCall && (a.Key == "" || at.IsIn(a.Key))
}

// Preempts implements callsite.Watcher.
func (x *watcher) Preempts(at callsite.Point, contended bool) (preempts bool) {
	v := x.count(at)
	if x.w.Mode().Survey {
		x.survey(v, contended)
	}
	if slices.Contains(x.w.Mode().Spared, at.Function) {
		return false
	}
	for _, i := range x.own {
		if x.waitsAt(i, fault.Goroutine, at) && !x.aims[i].skips(world.AllServers) {
			x.strikeAt(i, v)
			preempts = true
		}
	}
	return preempts
}

// ReadsClock implements callsite.Watcher.
func (x *watcher) ReadsClock() { x.w.NoteWallRead(x.client) }

// Ticks implements callsite.Watcher.
func (x *watcher) Ticks(at callsite.Point) (ticks bool) {
	for _, i := range x.own {
		if x.waitsAt(i, fault.Readings, at) {
			x.strikeAt(i, notes.Visit{Point: at, Client: x.client.ID, At: x.w.Now})
			ticks = true
		}
	}
	return ticks
}

func (x *watcher) strikeAt(i int, v notes.Visit) {
	a := &x.aims[i]
	x.w.Rules().Notes.AddStruck(i, v)
	if a.struckAt >= 0 {
		return
	}
	if a.kind.Victim == fault.Readings && a.Key == "" { // it is not about this place
		v.Point = callsite.Point{}
	}
	x.noteStrike(i, &history.Call{Name: v.Call, Key: cmp.Or(a.Key, v.Function), Site: v.Line}, calllog.NoStack)
}

// count returns a visit with what tells it from all others.
func (x *watcher) count(at callsite.Point) notes.Visit {
	now, key := x.w.Now, visitKey{at.Call, at.Function}
	c, known := x.counts[key]
	switch {
	case known && c.at == now:
	case !x.w.Mode().Survey || x.client.Slot != x.client.ID: // it has not seen all earlier visits
		c = visitCount{at: now, from: now}
	case known:
		c = visitCount{at: now, from: (c.at + now + 1) / 2} // halfway, so that shrinking may shift both
	default:
		c = visitCount{at: now}
	}
	c.n++
	x.counts[key] = c
	return notes.Visit{Point: at, Client: x.client.ID, At: now, From: c.from, Nth: c.n}
}

func (x *watcher) survey(v notes.Visit, contended bool) {
	x.forgetEarlierInstant()
	if contended {
		x.w.Rules().Notes.AddContended(v)
	} else if len(x.uncontended) < maxUncontended {
		x.uncontended = append(x.uncontended, v)
	}
}

// Wakes implements callsite.Watcher.
func (x *watcher) Wakes() {
	x.forgetEarlierInstant()
	for _, v := range x.uncontended {
		x.w.Rules().Notes.AddContended(v)
	}
	x.uncontended = x.uncontended[:0]
}

func (x *watcher) forgetEarlierInstant() {
	if len(x.uncontended) > 0 && x.uncontended[0].At != x.w.Now {
		x.uncontended = x.uncontended[:0]
	}
}

// isPreempted reports whether a goroutine of a client may be preempted now.
func (s *Striker) isPreempted(c *cluster.Client) bool {
	return slices.ContainsFunc(s.unsent, func(i int) bool {
		a := &s.aims[i]
		return a.kind.Victim == fault.Goroutine && a.struckAt == s.w.Now && a.On == c.Conf.Name
	})
}
