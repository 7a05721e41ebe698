package inject

import (
	"cmp"
	"slices"

	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/goruntime/callsite"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/run/calllog"
	"driftlock/sim/internal/run/cluster"
	"driftlock/sim/internal/run/notes"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/internal/run/world"
)

// This file injects aimed faults in the middle of a program's code, at the points where the code reads the clock or locks a
// mutex. Simulated code takes no time, so without these faults nothing could happen between two of its lines:
//
//	if cache.get(key) == nil {   // locks and unlocks a mutex
//		cache.put(key, load())   // a preemption at this Lock lets a second goroutine find the cache empty too
//	}
//
// In full simulation, the scheduler asks a program's watcher at each such point whether the goroutine is preempted, and whether
// the clock ticks. The search learns of the points from a survey: a run in which the watcher records each *visit* of a point
// at which another goroutine of the program could have run.

// A watcher follows the code of one program. It implements callsite.Watcher.
type watcher struct {
	injector *Injector
	world    *world.World
	client   *cluster.Client
	faults   []*aimedFault // that wait for a point in this program

	counts map[visitKey]visitCount

	// uncontended are the visits of one instant at which no other goroutine was ready. A survey records them after all if
	// another goroutine wakes at that instant.
	uncontended []notes.Visit
}

// maxUncontended bounds the memory of a survey whose code locks a mutex in a long loop.
const maxUncontended = 1000

// A visitKey names a point, such as a call of Mutex.Lock in cache.put.
type visitKey struct{ call, function string }

// A visitCount counts the visits of a point at the last instant that had one. A fault with From set to from, and Nth set to n,
// would hit the latest of them.
type visitCount struct {
	at, from int64
	n        int
}

// Watcher returns the watcher of a program, or nil if the program needs none.
func (in *Injector) Watcher(c *cluster.Client) callsite.Watcher {
	if c.Conf.Store != "" || c.Conf.User { // databases and simulated users are not under test
		return nil
	}
	x := &watcher{injector: in, world: in.world, client: c, counts: map[visitKey]visitCount{}}
	for i := range in.faults {
		if f := &in.faults[i]; f.kind.InCode() && f.On == c.Conf.Name {
			x.faults = append(x.faults, f)
		}
	}
	if len(x.faults) == 0 && !in.world.Mode().Survey {
		return nil
	}
	return x
}

// IsActive reports whether the scheduler must ask about a call. Finding the point of a call takes a stack trace.
func (x *watcher) IsActive(call string) bool {
	if x.world.IsOver() || x.world.Now >= rules.RecoveryFrom(&x.world.Scenario) {
		return false
	}
	if x.world.Mode().Survey {
		return true
	}
	return slices.ContainsFunc(x.faults, func(f *aimedFault) bool {
		return x.isDue(f) && (call == fault.AtClock || f.kind.Victim == fault.Goroutine)
	})
}

// Site returns the call site at which the scheduler has been entered.
func (x *watcher) Site() callsite.Site { return x.injector.sites.OfHook() }

// isDue reports whether a fault waits for a point now. A preemption happens once, but a clock goes on ticking.
func (x *watcher) isDue(f *aimedFault) bool {
	if x.world.Now < int64(f.From) {
		return false
	}
	return !f.wasInjected() || f.kind.Victim == fault.Readings
}

// waitsAt reports whether a fault waits for this point now. The fault's Key names a function. An empty Call or Key matches any.
func (x *watcher) waitsAt(f *aimedFault, at callsite.Point) bool {
	matchesCall := f.Call == "" || f.Call == at.Call
	return x.isDue(f) && matchesCall && (f.Key == "" || at.IsIn(f.Key))
}

// Preempts reports whether the calling goroutine must let the others run first. Contended says that another one is ready.
func (x *watcher) Preempts(at callsite.Point, contended bool) (preempts bool) {
	visit := x.count(at)
	if x.world.Mode().Survey {
		x.survey(visit, contended)
	}
	if slices.Contains(x.world.Mode().Spared, at.Function) {
		return false
	}
	for _, f := range x.faults {
		if f.kind.Victim == fault.Goroutine && x.waitsAt(f, at) && f.countIsReached() {
			x.recordInjection(f, visit)
			preempts = true
		}
	}
	return preempts
}

// ReadsClock records that the code reads the wall clock.
func (x *watcher) ReadsClock() { x.world.NoteWallRead(x.client) }

// Ticks reports whether the clock must advance for this reading, so that two readings in a row differ.
func (x *watcher) Ticks(at callsite.Point) (ticks bool) {
	for _, f := range x.faults {
		if f.kind.Victim == fault.Readings && x.waitsAt(f, at) {
			x.recordInjection(f, notes.Visit{Point: at, Client: x.client.ID, At: x.world.Now})
			ticks = true
		}
	}
	return ticks
}

// recordInjection adds each visit that a fault hits to the notes, and the first one to the history.
func (x *watcher) recordInjection(f *aimedFault, visit notes.Visit) {
	x.world.Rules().Output.Notes.AddInjected(f.position, visit)
	if f.wasInjected() {
		return
	}
	if f.kind.Victim == fault.Readings && f.Key == "" { // the clock ticks everywhere, so the history names no point
		visit.Point = callsite.Point{}
	}
	call := history.Call{Name: visit.Call, Key: cmp.Or(f.Key, visit.Function), Site: visit.Line}
	f.record(x.injector.world, &call, calllog.NoStack)
}

// count counts a visit of a point, and returns the From and Nth with which a fault would hit that visit.
func (x *watcher) count(at callsite.Point) notes.Visit {
	now, key := x.world.Now, visitKey{at.Call, at.Function}
	count, isKnown := x.counts[key]
	isRestarted := x.client.Slot != x.client.ID
	switch {
	case isKnown && count.at == now:
	case !x.world.Mode().Survey || isRestarted: // the watcher has not seen all earlier visits
		count = visitCount{at: now, from: now}
	case isKnown:
		count = visitCount{at: now, from: (count.at + now + 1) / 2} // halfway, so that shrinking may shift both visits
	default:
		count = visitCount{at: now}
	}
	count.n++
	x.counts[key] = count
	return notes.Visit{Point: at, Client: x.client.ID, At: now, From: count.from, Nth: count.n}
}

func (x *watcher) survey(visit notes.Visit, contended bool) {
	x.forgetEarlierInstant()
	if contended {
		x.world.Rules().Output.Notes.AddContended(visit)
	} else if len(x.uncontended) < maxUncontended {
		x.uncontended = append(x.uncontended, visit)
	}
}

// Wakes is called when a goroutine of the program becomes ready. It could have overtaken the visits of this instant.
func (x *watcher) Wakes() {
	x.forgetEarlierInstant()
	for _, visit := range x.uncontended {
		x.world.Rules().Output.Notes.AddContended(visit)
	}
	x.uncontended = x.uncontended[:0]
}

func (x *watcher) forgetEarlierInstant() {
	if len(x.uncontended) > 0 && x.uncontended[0].At != x.world.Now {
		x.uncontended = x.uncontended[:0]
	}
}
