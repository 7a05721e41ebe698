// Package overrun finds marked work that outlasts its key, and moves a rival to that moment. It makes no run.
//
// Take a holder whose key expires at 10 s, and whose last job ends at 10.2 s. That violates nothing unless a rival works in
// those 200 ms, and it is even correct if each successor first waits for a second. So an overrun is only a reason for a rerun.
// That also makes it harmless to guess wrongly which key protects the work.
package overrun

import (
	"cmp"
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/scenario"
)

// A Kind says which overruns are probably the same mistake. Both names are a target.NamePattern.
type Kind struct{ Work, Key string }

// An Overrun is marked work that has ended after its client had lost a key. It stays valid after the next run.
type Overrun struct {
	Kind
	scenario scenario.Scenario
	tenure   tenure
	work     span
	earlier  []int // the clients that have had the key before the holder lost it
}

// Length returns for how long the work has outlasted the key.
func (v Overrun) Length() clock.Duration { return v.work.to - v.tenure.to }

// A span is a critical section or a write without a fencing token, in true time.
type span struct {
	name     string
	from, to clock.Duration
}

// Find returns the longest overrun of each kind in a run that has passed.
func Find(o *outcome.Outcome) (found []Overrun) {
	mayMoveRival := rules.IsService(&o.Scenario) && target.HasRivals(&o.Scenario)
	if !mayMoveRival || len(o.Verdict.KeyLifetimes) == 0 {
		return nil
	}
	work := spansByClient(o)
	if len(work) == 0 {
		return nil
	}
	tenures := tenuresOf(o)
	for i, t := range tenures {
		late, ok := t.lastLateWork(work[t.client], tenures[i+1:])
		if !ok || followsPause(&o.History.Scenario, t.client, late.to) {
			continue
		}
		kind := Kind{target.NamePattern(late.name), target.NamePattern(t.key)}
		v := Overrun{kind, o.Scenario, t, late, t.earlierHolders(tenures)}
		known := slices.IndexFunc(found, func(other Overrun) bool { return other.Kind == kind })
		if known < 0 {
			found = append(found, v)
		} else if v.Length() > found[known].Length() {
			found[known] = v
		}
	}
	return found
}

// ExpiredKey returns a key that has expired before a violation, while its holder was still at the work that is violated.
func ExpiredKey(o *outcome.Outcome, v *invariants.Violation) (key string, ok bool) {
	work, tenures, changes, at := spansByClient(o), tenuresOf(o), changesOf(o), clock.Duration(v.At)
	for i, t := range tenures {
		late, isLate := t.lastLateWork(work[t.client], tenures[i+1:])
		if !isLate || t.ends != invariants.Expired {
			continue
		}
		isAboutWork := v.Key == late.name || v.Key == t.key
		isDuringOverrun := t.to <= at && at <= late.to
		if !isAboutWork || !isDuringOverrun || followsPause(&o.History.Scenario, t.client, at) {
			continue
		}
		// A grant by a minority begins no tenure. But work that follows it rests on that grant, and not on the expired one.
		isNewGrant := func(c change) bool { return c.claim == t.claim && c.by > 0 && t.to <= c.at && c.at <= late.from }
		if !slices.ContainsFunc(changes, isNewGrant) {
			return t.key, true
		}
	}
	return "", false
}

// spansByClient returns the work of each client before the end of a run, in the order in which it begins.
func spansByClient(o *outcome.Outcome) map[int][]span {
	run, h := o, o.History
	spans := map[int][]span{}
	for _, m := range run.Marks() {
		s := span{m.Name, clock.Duration(m.At), clock.Duration(m.At)}
		isSection := m.Kind == history.Entered
		if isSection {
			s.to = runsUntil(&h.Scenario, int(m.Client), s.from)
			if left := run.LeavesAt(m.Event); left <= h.Len() {
				s.to = min(s.to, clock.Duration(h.All[left-1].At))
			}
		}
		needsLease := isSection || event.IsUnfencedWrite(m.Event)
		if needsLease && s.from < h.Scenario.Until {
			spans[int(m.Client)] = append(spans[int(m.Client)], s)
		}
	}
	return spans
}

// runsUntil returns the time of a client's next crash, or else the end of the run.
func runsUntil(sc *scenario.Scenario, client int, from clock.Duration) clock.Duration {
	end := sc.Until
	for _, f := range sc.Faults {
		if f.Kind == fault.Crash && f.On == sc.Clients[client].Name && f.At >= from {
			end = min(end, f.At)
		}
	}
	return end
}

// followsPause reports whether a client was paused within a TTL before some time. A pause lets any holder outlast its key.
func followsPause(sc *scenario.Scenario, client int, at clock.Duration) bool {
	return slices.ContainsFunc(sc.Faults, func(f scenario.Fault) bool {
		stalls := f.On == sc.Clients[client].Name && fault.Of(f.Kind).ExcusesHolder()
		return stalls && f.At <= at && at <= f.At+f.For+sc.Lock.TTL
	})
}

// lastLateWork returns the last of the holder's work that seems to rest on a tenure, and ends after it. That is work which has
// begun during the tenure. After an expiry it is also more of the same work, and any work until the holder takes another key.
func (t tenure) lastLateWork(work []span, later []tenure) (late span, ok bool) {
	takesAny, takesSame := t.nextGrants(later)
	first, _ := slices.BinarySearchFunc(work, t.from, func(s span, at clock.Duration) int { return cmp.Compare(s.from, at) })
	wasProtected := map[string]bool{}
	for _, s := range work[first:] {
		if s.from < t.to {
			wasProtected[s.name] = true
		} else if t.ends == invariants.Freed || s.from >= takesSame {
			break
		}
		restsOnKey := wasProtected[s.name] || s.from < takesAny
		if restsOnKey && s.to > max(t.to, late.to) {
			late, ok = s, true
		}
	}
	return late, ok
}
