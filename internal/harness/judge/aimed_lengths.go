package judge

import (
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/internal/model/arith"
	"driftlock/internal/model/event"
	"driftlock/redlock"
	"driftlock/sim/history"
	"driftlock/sim/node"
	"driftlock/sim/scenario"
)

// This file decides how long an aimed fault lasts.

// A variant returns a scenario with a fault of some length, if there is one.
type variant func(lasts clock.Duration) (_ scenario.Scenario, ok bool)

// A follower returns other lengths for a fault on a call, from a run with the longest.
type follower func(o *Outcome, t *target, longest clock.Duration) []clock.Duration

// tryLengths tries a fault with some lengths, the longest first. If it lasts, its end is aimed too: a long one alone
// finds little, because the rivals are done when it ends.
func (a *aimer) tryLengths(t queued, variant variant, follow follower, lengths ...clock.Duration) {
	for i := 0; i < len(lengths) && a.failed == nil; i++ {
		sc, ok := variant(lengths[i])
		for thirds := clock.Duration(2); i == 0 && !ok && thirds > 0 && lengths[0] > 0; thirds-- { // an edit may cap it
			if sc, ok = variant(lengths[0] * thirds / 3); ok {
				lengths[0] = lengths[0] * thirds / 3
			}
		}
		o := a.run(sc, ok)
		if o == nil || a.failed != nil {
			continue
		}
		if o.lastAimedStruck() {
			a.met[idOf(&t.call)] = true
		}
		if i == 0 && follow != nil {
			lengths = append(lengths, follow(o, &t.target, lengths[0])...)
		}
		a.queueCalls(o, t.depth+1)
	}
}

// endOfRetries returns after how long errors would end just when the code has given up a call, and makes another. Client
// libraries retry by themselves, so a shorter fault never reaches the code, and a longer one also hits its reaction.
func endOfRetries(o *Outcome, t *target, longest clock.Duration) []clock.Duration {
	delay := o.Scenario.Network.Reply.Delay
	soon, retried := int64(4*max(delay.Min, delay.Max)+precision), t.call.At
	for i := range o.History.Calls {
		switch c := &o.History.Calls[i]; {
		case c.Client != t.call.Client || c.At <= t.call.At || !event.IsRequest(c):
		case c.At >= t.call.At+int64(longest):
			return nil
		case idOf(c) == idOf(&t.call):
			retried = c.At
		case c.At <= retried+soon:
			return []clock.Duration{clock.Duration(c.At - t.call.At)}
		}
	}
	return nil
}

// rivalMoments returns after how long a fault on a call would end just after a rival has got the lock, and just after
// that rival's next two steps of work.
func rivalMoments(o *Outcome, t *target, longest clock.Duration) (lengths []clock.Duration) {
	const most = 3
	calls, rival := o.History.Calls, -1
	for i := 0; i < len(calls) && len(lengths) < most; i++ {
		c := &calls[i]
		done := o.History.Event(c.Step).At
		if c.Client == t.call.Client || done <= t.call.At || c.Result != history.Succeeded {
			continue
		}
		if rival < 0 && takesLock(o, c) {
			rival = c.Client
		} else if c.Client != rival || event.IsRequest(c) && !c.ToPeer {
			continue
		}
		roundTrip := o.Scenario.Network.Request.Delay.Min + o.Scenario.Network.Reply.Delay.Min
		lasts := clock.Duration(done-t.call.At) + 2*roundTrip + clock.Duration(time.Millisecond)
		if lasts = clock.Duration(arith.RoundUp(int64(lasts), 4)); lasts < longest && !slices.Contains(lengths, lasts) {
			lengths = append(lengths, lasts)
		}
	}
	return lengths
}

// takesLock reports whether a call that has succeeded gave its client a lock, as far as the history shows.
func takesLock(o *Outcome, c *history.Call) bool {
	if !c.IsCommand() {
		return !c.ToPeer && c.Name != scenario.CallExtend && c.Name != scenario.CallRelease
	}
	sent := event.MessageOf(&o.History.All[c.Step-1])
	for _, e := range o.History.All[c.Step:] {
		if m := event.MessageOf(&e); m.Client != sent.Client || m.Number != sent.Number {
			continue
		}
		if e.Kind == history.Executed && e.Status == redlock.Done && node.Acquires(e.Op) {
			return true
		}
		if e.Kind == history.Answered {
			break
		}
	}
	return false
}
