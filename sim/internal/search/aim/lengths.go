package aim

import (
	"iter"
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/internal/search/race"
	"driftlock/sim/scenario"
)

// This file tries one kind of fault at one call, with several lengths. Say that c1's write is delayed, and the TTL is 10s. The
// first run delays it by 30s. That finds little by itself, because the rivals are done by then. But the run shows that c2 gets
// the lock at 10.1s and writes at 10.4s, so further runs let c1's write arrive just after each of those moments.

// faultTrials makes those runs.
type faultTrials struct {
	scope *scope
	runs  *runner
	draws *drawIndex

	afterPass func(*outcome.Outcome, *plannedCall) // is called with each run that has passed
}

// run tries a kind of fault at a call, and counts in e the runs in which the fault was injected.
func (ft *faultTrials) run(e *searchplan.Entry, t *plannedCall, kind fault.AimedKind) searchplan.Reason {
	if kind.Victim == fault.Write {
		return ft.failOver(e, t)
	}
	alone := func(lasts clock.Duration) (scenario.Scenario, bool) {
		return ft.scope.WithAimed(t.Scenario, &t.Target, kind.Name, lasts)
	}
	if ft.scope.isAfterCheck(kind, t) {
		alone = func(lasts clock.Duration) (scenario.Scenario, bool) { return t.AfterCheck(lasts, t.Scenario.Lock.TTL) }
	}
	why := ft.tryLengths(e, t, kind.Lengths, alone)
	delaysRequest := kind.Victim == fault.Request && !kind.Drops()
	if !delaysRequest || !t.ToPeer || t.IsOfUser() || why != searchplan.OK {
		return why
	}
	// The sender of a late request is paused too. Otherwise it may well wait, and renew its lock meanwhile.
	why = ft.tryLengths(e, t, fault.Outlasting|fault.UntilRival, func(lasts clock.Duration) (scenario.Scenario, bool) {
		sc, ok := alone(lasts)
		if !ok {
			return sc, false
		}
		return ft.scope.WithAimed(sc, &t.Target, fault.PauseBeforeReply, lasts)
	})
	if why == searchplan.OutOfTime {
		return why
	}
	return searchplan.OK
}

// A variant returns a scenario with a fault of some length, if there is one.
type variant func(lasts clock.Duration) (_ scenario.Scenario, ok bool)

// tryLengths tries a fault with its longest length, and then with those that this run suggests.
func (ft *faultTrials) tryLengths(e *searchplan.Entry, t *plannedCall, ways fault.Length, variant variant) searchplan.Reason {
	longest, ok := fit(variant, t.longest(ways))
	if !ok {
		return searchplan.NoRoom
	}
	lengths := []clock.Duration{longest}
	for i := 0; i < len(lengths); i++ {
		if ft.runs.Status() == target.Late {
			return searchplan.OutOfTime
		}
		r := ft.runs.try(variant(lengths[i]))
		if ft.runs.hasFailed() {
			return searchplan.OK
		}
		if r == nil {
			continue
		}
		if lastAimedWasInjected(r) {
			e.Injected++
		}
		if i == 0 {
			lengths = append(lengths, ft.shorter(t, r, ways, longest)...)
		}
		if !r.Failed() && !t.isLast {
			ft.afterPass(r, t)
		}
	}
	if e.Injected == 0 {
		return searchplan.Missed
	}
	return searchplan.OK
}

// fit returns the first of whole, two thirds of it and one third of it that the space allows. An edit of the space may
// cap the length.
func fit(variant variant, whole clock.Duration) (_ clock.Duration, ok bool) {
	for thirds := clock.Duration(3); thirds > 0; thirds-- {
		if _, ok := variant(whole * thirds / 3); ok {
			return whole * thirds / 3, true
		}
	}
	return 0, false
}

// longest returns the first length to try.
func (t *plannedCall) longest(ways fault.Length) clock.Duration {
	switch {
	case ways == 0:
		return 0
	case ways&fault.Half != 0:
		return t.scale.ttl / 2
	case ways == fault.Tolerated && t.replyTimeout != nil && *t.replyTimeout > 0:
		return *t.replyTimeout
	}
	return target.OutlastingTTLs * t.scale.ttl
}

// shorter returns the other lengths, from the run with the longest.
func (ft *faultTrials) shorter(t *plannedCall, r *outcome.Outcome, ways fault.Length, longest clock.Duration) (lengths []clock.Duration) {
	if ways&fault.Fleeting != 0 {
		lengths = append(lengths, 8*target.Latency(&t.Scenario)+clock.Duration(time.Millisecond))
	}
	if ways&fault.Instant != 0 {
		lengths = append(lengths, clock.Duration(time.Microsecond))
	}
	if ways&fault.Brief != 0 {
		lengths = append(lengths, t.scale.ttl/4)
	}
	if ways&fault.Tolerated != 0 && t.replyTimeout == nil && rules.IsService(&t.Scenario) {
		t.replyTimeout = new(roundedWaitFor(r, &t.Target, longest))
		if *t.replyTimeout > 0 {
			lengths = append(lengths, *t.replyTimeout)
		}
	}
	if ways&fault.UntilRetry != 0 {
		lengths = append(lengths, endOfRetries(r, &t.Target, longest)...)
	}
	if ways&fault.UntilRival != 0 {
		lengths = append(lengths, rivalMoments(r, &t.Target, longest, !ft.draws.hasActions)...)
	}
	isLateRequest := lastAimedWasInjected(r) && r.Scenario.Aimed[len(r.Scenario.Aimed)-1].Kind == fault.LateRequest
	if ways&fault.UntilRival != 0 && isLateRequest {
		lengths = append(lengths, insideAcquire(r, &t.Target, longest)...)
	}
	return lengths
}

// insideAcquire returns after how long a late request would arrive just before the request with which a rival gets the lock,
// if that follows another at once, as a conditional write follows its read.
func insideAcquire(r *outcome.Outcome, t *target.Target, longest clock.Duration) []clock.Duration {
	latency := int64(target.Latency(&t.Scenario))
	for grant := range rivalsWork(r, t) {
		var before, last int64
		for n := range r.History.Calls {
			if c := &r.History.Calls[n]; c.Client == grant.Client && c.Step <= grant.Step && event.IsMessage(c) {
				before, last = last, c.At
			}
		}
		lasts := clock.Duration(last - t.At - latency/2)
		followsAtOnce := t.At < before && before < last && last-before <= 4*latency
		if followsAtOnce && lasts < longest {
			return []clock.Duration{lasts}
		}
		break
	}
	return nil
}

// lastAimedWasInjected reports whether the last aimed fault of the scenario was injected.
func lastAimedWasInjected(r *outcome.Outcome) bool {
	return slices.ContainsFunc(r.History.Injections, func(s history.Injection) bool { return s.Index == len(r.Scenario.Aimed)-1 })
}

// roundedWaitFor is outcome.Outcome.WaitFor with a round figure, which reads better in a report.
func roundedWaitFor(r *outcome.Outcome, t *target.Target, delayed clock.Duration) clock.Duration {
	return clock.Duration(arith.Truncate(int64(max(0, r.WaitFor(t, delayed)-clock.Duration(time.Millisecond))), 3))
}

// endOfRetries returns after how long errors would end just when the code has given up a call, and makes another. Client
// libraries retry by themselves, so a shorter fault never reaches the code, and a longer one also hits its reaction.
func endOfRetries(r *outcome.Outcome, t *target.Target, longest clock.Duration) []clock.Duration {
	const atOnce = clock.Duration(250 * time.Microsecond)
	hit := r.Find(t)
	if hit < 0 {
		return nil
	}
	id, soon, retried := r.IDOf(hit).BySite(), int64(4*target.Latency(&t.Scenario)+atOnce), t.At
	for n := range r.History.Calls {
		switch c := &r.History.Calls[n]; {
		case c.Client != t.Client || c.At <= t.At || !event.IsRequest(c):
		case c.At >= t.At+int64(longest):
			return nil
		case r.IDOf(n).BySite() == id:
			retried = c.At
		case c.At <= retried+soon:
			return []clock.Duration{clock.Duration(c.At - t.At)}
		}
	}
	return nil
}

// rivalMoments returns after how long a fault on a call would end just after a rival has got the lock, and just after that
// rival's next two steps of work. With anyConflict, it also ends after the next calls that conflict with the faulty one. Code
// with actions leaves those to package race.
func rivalMoments(r *outcome.Outcome, t *target.Target, longest clock.Duration, anyConflict bool) (lengths []clock.Duration) {
	const afterLock, withoutLock = 3, 2
	roundTrip := r.Scenario.Network.Request.Delay.Min + r.Scenario.Network.Reply.Delay.Min
	add := func(c *history.Call) {
		done := r.History.Event(c.Step).At
		lasts := clock.Duration(arith.RoundUp(done-t.At+int64(2*roundTrip)+int64(time.Millisecond), 4))
		if lasts < longest && !slices.Contains(lengths, lasts) {
			lengths = append(lengths, lasts)
		}
	}
	for c := range rivalsWork(r, t) {
		if add(c); len(lengths) == afterLock {
			break
		}
	}
	if !anyConflict || len(lengths) > 0 {
		return lengths
	}
	for c := range conflicts(r, t) {
		if add(c); len(lengths) == withoutLock {
			break
		}
	}
	return lengths
}

// rivalsWork yields the call with which another client first gets a lock after a target, and that client's work from then on.
func rivalsWork(r *outcome.Outcome, t *target.Target) iter.Seq[*history.Call] {
	return func(yield func(*history.Call) bool) {
		rival := -1
		for i := range r.History.Calls {
			c := &r.History.Calls[i]
			if c.Client == t.Client || r.History.Event(c.Step).At <= t.At || c.Result != history.Succeeded {
				continue
			}
			if rival < 0 && target.TakesLock(r.History, c) {
				rival = c.Client
			} else if c.Client != rival || event.IsRequest(c) && !c.ToPeer {
				continue
			}
			if !yield(c) {
				return
			}
		}
	}
}

// conflicts yields the first call of each line that follows a target and conflicts with it, but for the target's own retries.
// Those that write come first, because a read leaves no trace unless its caller checks it.
func conflicts(r *outcome.Outcome, t *target.Target) iter.Seq[*history.Call] {
	return func(yield func(*history.Call) bool) {
		const farthest = 200 // calls
		hit := r.Find(t)
		if hit < 0 {
			return
		}
		footprint, seen := race.FootprintOf(r.History, hit), map[target.CallID]bool{}
		var reads []*history.Call
		for n := hit + 1; n < min(len(r.History.Calls), hit+farthest); n++ {
			c, id := &r.History.Calls[n], r.IDOf(n).BySite()
			isRetry := c.Client == t.Client && id == r.IDOf(hit).BySite()
			if c.At <= t.At || isRetry || seen[id] {
				continue
			}
			if !target.CanBeHit(r.History, c) || c.Result != history.Succeeded {
				continue
			}
			other := race.FootprintOf(r.History, n)
			if !footprint.Conflicts(other) {
				continue
			}
			seen[id] = true
			if !other.Writes() {
				reads = append(reads, c)
			} else if !yield(c) {
				return
			}
		}
		slices.Values(reads)(yield)
	}
}
