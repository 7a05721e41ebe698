package target

import (
	"slices"

	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/base/lockop"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/run/notes"
	"driftlock/sim/scenario"
)

// This file has helpers for those who derive an aimed fault from the history of a run. Preemption aims at a point in the
// code, and TakesLock finds the calls that have given a client a lock.
//
// Reaimed moves a fault to other calls from the same lines. Say that a pause has hit c1's SET at 2s, and a loop sends
// that SET at 5s and 8s too. Reaimed returns two scenarios: the first pauses c1 at the call of 8s, and the second at that
// of 5s.

// Preemption returns the fault that preempts a goroutine at a point that it has visited in the scenario's run.
func Preemption(sc *scenario.Scenario, v notes.Visit) scenario.Aimed {
	return scenario.Aimed{
		Kind: fault.Preempt, On: sc.Clients[v.Client].Name, Call: v.Call, Key: v.Function, From: clock.Duration(v.From), Nth: v.Nth,
	}
}

// TakesLock reports whether a call that has succeeded gave its client a lock, as far as the history shows.
func TakesLock(h *history.History, c *history.Call) bool {
	if !c.IsCommand() {
		return !c.ToPeer && c.Name != scenario.CallExtend && c.Name != scenario.CallRelease
	}
	sent := event.MessageOf(&h.All[c.Step-1])
	for _, e := range h.All[c.Step:] {
		if m := event.MessageOf(&e); m.Client != sent.Client || m.Number != sent.Number {
			continue
		}
		if e.Kind == history.Executed && e.Status == redlock.Done && lockop.Acquires(e.Op) {
			return true
		}
		if e.Kind == history.Answered {
			break
		}
	}
	return false
}

// Reaimed returns variants of a scenario, of which h is the history. In each, one of the faults that were injected in an
// earlier run is aimed at another call from the same lines. Later calls come first.
func Reaimed(sc scenario.Scenario, h *history.History, earlier []history.Injection) (variants []scenario.Scenario) {
	for n, c := range slices.Backward(h.Calls) {
		for _, was := range earlier {
			isHit := func(s history.Injection) bool { return s.Index == was.Index && int64(s.From) == c.At }
			isAlike := c.Name == was.Call && c.Site+c.Trip.Callers == was.Site && sc.Clients[c.Client].Name == was.On
			if !isAlike || slices.ContainsFunc(h.Injections, isHit) || c.At+int64(was.For) >= int64(FaultsEnd(&sc)) {
				continue
			}
			variant := sc.Clone()
			variant.Aimed[was.Index] = new(New(sc, h, n)).Aim(was.Kind, sc.Aimed[was.Index].For)
			variants = append(variants, variant)
		}
	}
	return variants
}
