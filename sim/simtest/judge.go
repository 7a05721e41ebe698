package simtest

import (
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/history"
	"driftlock/sim/node"
	"driftlock/sim/scenario"
	"driftlock/sim/space"
)

// judge runs a scenario, and the variants that its run calls for. It returns the one that ran last, and how that
// failed. A variant is an ordinary scenario, so it is shrunk, explained and saved like any other.
func (x *trials) judge(sc sim.Scenario) (sim.Scenario, *failure) {
	sc, f := x.tryToTheEnd(sc)
	if f != nil || !x.rules.Correctness {
		return sc, f
	}
	if paused, ok := pausedAfterCheck(sc, x.runner.History(), x.verdict.TTLs); ok {
		return x.tryToTheEnd(paused)
	}
	return sc, nil
}

// tryToTheEnd is try. But if the code called p.Fatalf after the end of the run, a longer run decides whether that was
// because of the end.
func (x *trials) tryToTheEnd(sc sim.Scenario) (sim.Scenario, *failure) {
	f := x.try(sc)
	late := clock.Duration(x.lateFailure.Load())
	if f != nil || late == 0 {
		return sc, f
	}
	sc.Until = min(2*max(late, clock.Duration(sc.Last())), scenario.MaxSpan)
	return sc, x.try(sc)
}

// pausedAfterCheck adds a pause to the scenario of a run. It strikes a client that has just begun a write or entered
// a critical section, and lasts long enough for another to take the lock and use it. The run stays the same until
// then, so the pause cannot miss. Ok is false if the run had no such moment.
func pausedAfterCheck(sc sim.Scenario, h *sim.History, ttls []time.Duration) (_ sim.Scenario, ok bool) {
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
		Kind: "pause",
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
func (x *trials) pausedBeforeReply(sc sim.Scenario) (_ sim.Scenario, ok bool) {
	clients, _ := sc.Machines()
	drawn := slices.IndexFunc(sc.Faults, func(f scenario.Fault) bool {
		return f.Kind == "pause" && slices.Contains(clients, f.On)
	})
	if drawn < 0 {
		return sc, false
	}
	h := x.runner.History()
	var grants []*history.Event
	for i := range h.All {
		e := &h.All[i]
		done := e.Kind == history.Executed && e.Status == redlock.Done && e.Client >= 0
		if done && node.EffectOf(e.Op, true) != node.Deletes && x.rules.IsLockKey(h.Text(e.Key)) {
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
