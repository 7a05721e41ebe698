package judge

import (
	"driftlock/clock"
	"driftlock/internal/fault"
	"driftlock/redlock"
	"driftlock/sim/history"
	"driftlock/sim/node"
	"driftlock/sim/scenario"
	"driftlock/sim/space"
	"slices"
	"time"
)

// A Scope says how far the reruns of a scenario may go.
type Scope uint8

const (
	// AsItIs adds no fault. It is for a scenario file.
	AsItIs Scope = iota

	// OwnFaults also aims the faults that the scenario has, and that of ForCorrectness. It is for a scenario that the
	// user has drawn, or a sweep.
	OwnFaults

	// Drawn is for a scenario of a Search, which may also be corrected where it is unfair to the code.
	Drawn
)

// A rerun returns a variant of a run's scenario, if the run calls for one. A variant is an ordinary scenario, so it
// is shrunk, explained and saved like any other.
type rerun struct {
	from    Scope // the narrowest that allows it
	variant func(*Judge, *Outcome) (_ scenario.Scenario, ok bool)
}

var (
	// appeals decide in place of a run whose own outcome cannot be trusted.
	appeals = []rerun{
		{AsItIs, (*Judge).longer},
		{Drawn, (*Judge).withBootClocks},
	}

	// strikes look for a failure that a run which has passed came close to.
	strikes = []rerun{
		{OwnFaults, (*Judge).pausedAfterCheck},
		{OwnFaults, (*Judge).pausedBeforeReply},
	}
)

// Judge runs a scenario and its reruns. It returns the outcome of the scenario itself, and the first failure of any
// of them, or nil.
func (j *Judge) Judge(sc scenario.Scenario, scope Scope) (original, failed *Outcome) {
	original, failed = j.tryWithAppeals(sc, scope)
	for _, r := range strikes {
		if failed != nil || scope < r.from {
			continue
		}
		if variant, ok := r.variant(j, original); ok {
			original.Keep()
			var struck *Outcome
			struck, failed = j.tryWithAppeals(variant, scope)
			original.refused += struck.refused
		}
	}
	return original, failed
}

func (j *Judge) tryWithAppeals(sc scenario.Scenario, scope Scope) (original, failed *Outcome) {
	original = j.Try(sc)
	final := original
	for _, r := range appeals {
		if scope < r.from {
			continue
		}
		if variant, ok := r.variant(j, final); ok {
			original.Keep()
			final = j.Try(variant)
		}
	}
	switch {
	case final.Failed():
		return original, final
	case original.Failed(): // and was overruled
		return final, nil
	}
	return original, nil
}

// longer decides whether the code called p.Fatalf after the end of a run only because of that end.
func (*Judge) longer(o *Outcome) (_ scenario.Scenario, ok bool) {
	sc := o.Scenario
	sc.Until = min(clock.Duration(2*max(o.lateFailure, sc.Last())), scenario.MaxSpan)
	return sc, !o.Failed() && o.lateFailure != 0
}

// withBootClocks gives every client the clock that never jumps or stops.
//
// In some scenarios p.Clock is a wall clock, which may be an hour off, so that the test's own checks can find bugs
// with timestamps. But p.Lock then uses it too, which it does not in production, and correct code that passes the
// deadline of a token to package context would be blamed. So a violation must recur with the lock's real clock.
func (j *Judge) withBootClocks(o *Outcome) (sc scenario.Scenario, ok bool) {
	underLock := j.code && o.Failure == Violated && o.has(history.Wanted) && !o.ofTheLock()
	readsWall := func(c scenario.Client) bool { return c.ProgramClock == scenario.Wall }
	if !underLock || !slices.ContainsFunc(o.Scenario.Clients, readsWall) {
		return sc, false
	}
	sc = o.Scenario.Clone()
	for i := range sc.Clients {
		sc.Clients[i].ProgramClock = ""
	}
	return sc, true
}

// pausedAfterCheck adds a pause to the scenario of a run. It strikes a client that has just begun a write or entered
// a critical section, and lasts long enough for another to take the lock and use it. The run stays the same until
// then, so the pause cannot miss. Ok is false if the run had no such moment.
func (j *Judge) pausedAfterCheck(o *Outcome) (_ scenario.Scenario, ok bool) {
	sc, h, ttls := o.Scenario, o.History, o.Verdict.TTLs
	if !j.rules.Correctness {
		return sc, false
	}
	var moments []*history.Event
	for i := range h.All {
		e := &h.All[i]
		if begins := e.Kind == history.Writing || e.Kind == history.Entered; begins && e.At < int64(sc.Until) {
			moments = append(moments, e)
		}
	}
	if len(moments) == 0 || len(sc.Clients) == 1 {
		return sc, false
	}
	choice := space.Seeded(sc.Seed)
	latest := choice.Int("latest write", 0, int64(len(moments)-1)) // early on, more rivals are still to come
	e := moments[choice.Int("paused write", 0, latest)]
	ttl := sc.Lock.TTL
	if len(ttls) > 0 && !slices.Contains(ttls, time.Duration(ttl)) { // the scenario was not drawn for the code
		ttl = min(clock.Duration(slices.Min(ttls)), scenario.MaxSpan)
	}
	pause := scenario.Fault{
		Kind: fault.Pause,
		On:   sc.Clients[e.Client].Name,
		At:   clock.Duration(e.At) + clock.Duration(time.Microsecond),
		For:  ttl * clock.Duration(choice.Int("paused for", 2, 5)),
	}
	if e.Kind == history.Writing { // which takes 10 ms, so there is room for a rounder number
		pause.At = clock.Duration(time.Duration(e.At).Truncate(time.Millisecond) + time.Millisecond)
	}
	sc.Faults = append(slices.Clip(sc.Faults), pause)
	sc.Until = max(sc.Until, pause.At+pause.For+ttl)
	return sc, sc.Check() == nil // it may overlap with another pause
}

// pausedBeforeReply repeats a client's pause of the last run at a moment when a server has just granted or renewed a
// named lock. That finds code which counts its validity from the reply. Ok is false if no client was paused, so a
// space without pauses gets none.
func (j *Judge) pausedBeforeReply(o *Outcome) (_ scenario.Scenario, ok bool) {
	sc, h := o.Scenario, o.History
	clients, _ := sc.Machines()
	drawn := slices.IndexFunc(sc.Faults, func(f scenario.Fault) bool {
		return f.Kind == fault.Pause && slices.Contains(clients, f.On)
	})
	if drawn < 0 || len(j.rules.LockKeys) == 0 || j.rules.Correctness {
		return sc, false
	}
	var grants []*history.Event
	for i := range h.All {
		e := &h.All[i]
		done := e.Kind == history.Executed && e.Status == redlock.Done && e.Client >= 0
		if done && node.EffectOf(e.Op, true) != node.Deletes && j.rules.IsLockKey(h.Text(e.Key)) {
			grants = append(grants, e)
		}
	}
	if len(grants) == 0 {
		return sc, false
	}
	e := grants[space.Seeded(sc.Seed).Int("paused reply", 0, int64(len(grants)-1))]
	pause := sc.Faults[drawn]
	pause.On, pause.At = clients[e.Client], clock.Duration(e.At)
	sc.Faults = append(slices.Clip(sc.Faults), pause)
	return sc, sc.Check() == nil // the two may overlap
}
