package judge

import (
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/scenario"
)

// This file runs the variants of a scenario that near_misses.go proposes. A variant whose fault lasts too long may miss a bug:
// if c1's write is held back for 30s, its rival has long finished. So such a variant is tried once more, with the fault ending
// between the rival's read and its write.

// runVariants runs the variants of a ruling's final run, which has passed. The first variant that fails becomes the final run.
// Until then, what the variants have tolerated is added to the final run.
func (t trial) runVariants(r *Ruling, variants []scenario.Scenario) {
	o := r.Final
	for _, variant := range variants {
		tried := t.runUntilSure(variant).Final
		if tried.IsDropped {
			continue
		}
		if shorter, ok := endedInRivalsWork(tried); ok && !t.SharesState {
			if again := t.runUntilSure(shorter).Final; again.Failed() {
				tried = again
			}
		}
		if tried.Failed() {
			r.Final = tried
			return
		}
		r.Variants = append(r.Variants, tried)
		o.Refused += tried.Refused
		o.Accepted = append(o.Accepted, tried.Accepted...)
		o.Overlaps.Add(tried.Overlaps)
		o.LockBroke = o.LockBroke || tried.LockBroke
	}
}

// endedInRivalsWork shortens the last aimed fault of a run that has passed, so that the call which it holds back arrives
// just before the same call of a rival. That rival has then read what the call overwrites.
func endedInRivalsWork(o *outcome.Outcome) (sc scenario.Scenario, ok bool) {
	if o.Failed() {
		return sc, false
	}
	last := len(o.Scenario.Aimed) - 1
	i := slices.IndexFunc(o.History.Injections, func(s history.Injection) bool { return s.Index == last })
	if i < 0 {
		return sc, false
	}
	held := o.History.Injections[i]
	if held.Kind != scenario.PauseBefore && held.Kind != scenario.LateRequest {
		return sc, false
	}
	lastCallAt := map[int]int64{} // by rival
	for i := range o.History.Calls {
		c := &o.History.Calls[i]
		isMeanwhile := c.At > int64(held.From) && c.At < int64(held.From+held.For)
		if !isMeanwhile || c.Name != held.Call || o.Scenario.Clients[c.Client].Name == held.On {
			continue
		}
		if at, hasCalled := lastCallAt[c.Client]; hasCalled && c.Key == held.Key {
			sc = o.Scenario.Clone()
			sc.Aimed[last].For = clock.Duration(at+c.At)/2 - held.From
			return sc, true
		}
		lastCallAt[c.Client] = c.At
	}
	return sc, false
}
