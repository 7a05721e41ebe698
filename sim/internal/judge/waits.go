package judge

import (
	"cmp"
	"fmt"
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/goruntime/callsite"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/scenario"
)

// Code that waits forever violates no invariant. But a run of a service ends with a recovery period without faults, and
// by its end such waits should be over. This file turns three kinds of waits into findings:
//
//	stuck-action    c1 has begun the action "receive" at …, which has not returned after 55m without faults
//	stuck-call      c1 still waits for the reply to its GET at …
//	goroutine-leak  1761 goroutines of c1 have piled up at …, and are still there after 55m without faults
//
// A wait may just be long, as with a timeout of five minutes. So each finding has a LongestRecovery, up to which the
// recovery period is lengthened before the finding counts.

// waitAt returns a finding about a goroutine that still waits at the end of the recovery period.
func (j Judge) waitAt(o *outcome.Outcome, name rules.Warning, trace string) outcome.Finding {
	line := callsite.InnermostLine(callsite.Parse(trace))
	return outcome.Finding{Name: name, Line: line, Trace: trace, At: int64(o.Scenario.Until), LongestRecovery: j.longestRecoveryFor(o)}
}

// timeWithoutFaults says for how long a run has had no fault.
func timeWithoutFaults(o *outcome.Outcome) string {
	return arith.Span(prose.RoundDown(o.Scenario.Service.Recovery))
}

func (j Judge) stuckActions(o *outcome.Outcome) (all []outcome.Finding) {
	for _, a := range o.Notes.Waits.Actions {
		f := j.waitAt(o, rules.StuckAction, a.Trace)
		action := cmp.Or(prose.If(a.Name != "", fmt.Sprintf("the action %q", a.Name)), "the check of the invariant")
		f.About = a.Name
		f.Text = fmt.Sprintf("%s has begun %s at %v, which has not returned after %s without faults. It waits at %s",
			a.Process, action, a.Since, timeWithoutFaults(o), f.Line)
		f.Advice = "look at what the other goroutines wait for, such as a mutex or a slot that an error path has not given back"
		all = append(all, f)
	}
	return all
}

// stuckCall finds a call that waits on a silent connection. In a protocol that the simulator doesn't know, a message may
// expect no reply. Such a message counts only if the goroutine that sent it is reading, or if its client has stopped
// making requests.
func (j Judge) stuckCall(o *outcome.Outcome) []outcome.Finding {
	waiting := endlessCall(o)
	if waiting == nil || len(o.Notes.Waits.Actions) > 0 { // those say the same
		return nil
	}
	c := &o.History.Calls[waiting.Call]
	client := o.Scenario.Clients[c.Client].Name
	f := j.waitAt(o, nameOfWait(o), waiting.Trace)
	f.Advice = DeadlineAdvice(o)
	f.LongestRecovery = longestRecoveryInSilence(o) // a short Recovery does not distinguish a long timeout from none
	f.Text = fmt.Sprintf("%s still waits for the reply to its %s%s, after %s without other faults",
		client, event.NameOf(c), prose.If(c.Site != "", " at "+c.Site), timeWithoutFaults(o))
	if f.IsOnlyQuiet = c.Name == scenario.CallSend && !waiting.CallerReads; !f.IsOnlyQuiet {
		return []outcome.Finding{f}
	}
	if makesRequestInRecovery(o, c.Client) {
		return nil
	}
	f.Line = "" // the goroutine has not waited for a reply, so it may be anywhere by now
	f.Text = fmt.Sprintf("%s has made no request in %s without other faults, and keeps the connection of its %s%s open",
		client, timeWithoutFaults(o), c.Name, prose.If(c.Site != "", " at "+c.Site))
	return []outcome.Finding{f}
}

func makesRequestInRecovery(o *outcome.Outcome, client int) bool {
	return slices.ContainsFunc(o.History.Calls, func(c history.Call) bool {
		return c.Client == client && event.IsRequest(&c) && rules.RecoveryFrom(&o.Scenario) <= c.At && c.At < int64(o.Scenario.Until)
	})
}

// getsOnWithoutSilence repeats a run without its silent connections. It reports whether the client of the waiting call
// then makes requests in the recovery period.
func (t trial) getsOnWithoutSilence(o *outcome.Outcome) bool {
	sc := o.Scenario.Clone()
	sc.Aimed = slices.DeleteFunc(sc.Aimed, func(a scenario.Aimed) bool { return a.Kind == fault.Silence })
	t.Account = nil
	without := t.run(sc)
	return without.History != nil && makesRequestInRecovery(without, o.History.Calls[o.Notes.Waits.Call.Call].Client)
}

func (j Judge) leaks(o *outcome.Outcome) (all []outcome.Finding) {
	for _, leak := range o.Notes.Waits.Leaks {
		if j.config.IsEndless != nil && !j.config.IsEndless(leak.GoStatement) {
			continue
		}
		f := j.waitAt(o, rules.GoroutineLeak, leak.Trace)
		f.LongestRecovery = max(f.LongestRecovery, clock.Duration(fault.SilenceTimeout)/2) // a short Recovery makes a queue look like a leak
		f.Text = fmt.Sprintf("%d goroutines of %s have piled up at %s, and are still there after %s without faults",
			leak.Count, leak.Client, f.Line, timeWithoutFaults(o))
		f.Advice = "end each goroutine when its work is over"
		if leak.Sends {
			f.Advice = adviceForSend
		}
		all = append(all, f)
	}
	return all
}

const adviceForSend = "give the channel room for the value, or let the send select on a context: its receiver has gone"
