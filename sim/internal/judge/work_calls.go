package judge

import (
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
)

// This file picks the calls of a run at which a near miss aims its fault. Each costs a rerun, so of the hundred calls of
// INCR stock:1 to INCR stock:100, only one is picked: the first, or one that the scenario's seed chooses.

// workCalls returns one of a run's writes or sections. If the test has only assertions, any call of a fake and any
// write to Redis may be the work. The seed then picks one, unless the scenario was built by hand: its seed is the same
// in each case, so it gets the first call of each kind.
func workCalls(o *outcome.Outcome) []target.Target {
	if t, ok := pickTarget(o, event.BeginsWork); ok {
		return []target.Target{t}
	}
	if len(o.Notes.Asserted) == 0 {
		return nil
	}
	if t, ok := pickTarget(o, MayBeWork); ok && !space.IsByHand(&o.Scenario) {
		return []target.Target{t}
	}
	return firstOfEachKind(o, MayBeWork)
}

// MayBeWork reports whether a call may change what an assertion reads.
func MayBeWork(c *history.Call) bool { return event.IsToFake(c) || c.IsCommand() && c.Trip.Wrote }

// firstOfEachKind returns, among a run's calls of some sort, the first of each kind.
func firstOfEachKind(o *outcome.Outcome, is func(*history.Call) bool) (targets []target.Target) {
	seen := map[target.CallID]bool{}
	for i := range o.History.Calls {
		c := &o.History.Calls[i]
		id := target.IDOf(c, target.NamePattern(c.Key), 0)
		if c.At < int64(o.Scenario.Until) && is(c) && !seen[id] {
			seen[id] = true
			targets = append(targets, target.New(o.Scenario, o.History, i))
		}
	}
	return targets
}

// pickTarget returns one of a run's calls of some sort, by its seed. It prefers early ones, after which more rivals
// are still to come.
func pickTarget(o *outcome.Outcome, is func(*history.Call) bool) (_ target.Target, ok bool) {
	var numbers []int
	for i := range o.History.Calls {
		if c := &o.History.Calls[i]; c.At < int64(o.Scenario.Until) && is(c) {
			numbers = append(numbers, i)
		}
	}
	if len(numbers) == 0 {
		return target.Target{}, false
	}
	choice := space.Seeded(o.Scenario.Seed)
	latest := choice.Int("latest call", 0, int64(len(numbers)-1))
	return target.New(o.Scenario, o.History, numbers[choice.Int("struck call", 0, latest)]), true
}
