package outcome

import (
	"maps"
	"slices"
	"strings"
	"time"

	"driftlock/redlock"
	"driftlock/sim/internal/base/lockop"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/run/inputs"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/scenario"
)

// After the faults are over, a service should work again. This file reads from one run whether it does. It looks at the
// second half of the recovery period, so that the code has the first half to recover. If the faults end at 20s and the
// run at 80s:
//
//	the work "export" begins at 5s and at 55s       it works
//	the work "export" begins only at 5s             it has stopped
//	each probe of "checkout" gets 200 or 404        it works, because a refusal is an answer too
//	one of three probes of "checkout" gets 503      it has stopped
//
// A probe is an extra call of an action in that time. One run gives only a suspicion, which package search checks with
// longer runs.

// An Answer is what one call of an action has got.
type Answer struct {
	*inputs.Step
	IsGood    bool // the service has answered, if only with a refusal
	IsRefusal bool // that answer is a status from 400 to 499, or model.Refused

	// Request is the last HTTP request of the action itself, or nil.
	Request *history.Call
}

// Answers returns the answers to the actions that have returned before the end of the run. It leaves out an action that has
// neither sent an HTTP request nor told package sim/model of a call, because nothing says how that has fared.
func (o *Outcome) Answers() (all []Answer) {
	steps := o.Notes.Inputs.Finished()
	if len(steps) == 0 {
		return nil
	}
	requests := o.lastRequests()
	for _, step := range steps {
		a := Answer{Step: step, Request: requests[step]}
		switch result := step.Result; {
		case step.Ended >= o.Scenario.Until:
			continue
		case result.IsDone:
			a.IsGood = true
		case a.Request != nil: // a test may well tell the model Unknown for 202 or 404
			a.IsGood = a.Request.Result != history.Unanswered && !strings.HasPrefix(a.Request.Reply, "5")
		case result.HasFailedDial, result.IsUnknown:
		case result.IsRefused:
			a.IsGood = true
		default:
			continue
		}
		hasClientError := a.Request != nil && strings.HasPrefix(a.Request.Reply, "4")
		a.IsRefusal = a.IsGood && !step.Result.IsDone && (step.Result.IsRefused || hasClientError)
		all = append(all, a)
	}
	return all
}

// lastRequests returns the last HTTP request that each action has sent from its own machine.
func (o *Outcome) lastRequests() map[*inputs.Step]*history.Call {
	h, requests := o.History, map[*inputs.Step]*history.Call{}
	for n := range h.Calls {
		c, step := &h.Calls[n], o.Notes.Call(n).Action
		isHTTP := c.ToPeer && c.Name != scenario.CallSend && !event.IsToStore(h, c)
		if isHTTP && step != nil && step.Process.Client() == h.Scenario.Clients[c.Client].Name {
			requests[step] = c
		}
	}
	return requests
}

// A Health says how each action or each piece of marked work has fared in the second half of the recovery period. Its
// names are those of actions if the run has probes, and otherwise the name patterns of marked work.
type Health struct {
	isOfActions bool
	states      map[string]state
	Earlier     []string // the name patterns of the work that was done before that time, sorted
}

type state uint8

const (
	unseen   state = iota
	flawless       // each probe was answered; or the work was done before, and has begun again or is still open
	shaky          // a few probes have failed; or the work has not begun both early and late
	failing        // probes keep failing
)

// Health returns the health of the code in a run. The run must have reached the end of its recovery period.
func (o *Outcome) Health() Health {
	if o.Scenario.Service.Probes > 0 {
		return Health{isOfActions: true, states: o.actionStates()}
	}
	return o.healthOfWork(int64(rules.RecoveredBy(&o.Scenario)))
}

// Names returns what was seen, sorted.
func (h Health) Names() []string { return slices.Sorted(maps.Keys(h.states)) }

// IsSeen reports whether the run shows anything about a name.
func (h Health) IsSeen(name string) bool { return h.states[name] != unseen }

// Works reports whether something has worked without a flaw.
func (h Health) Works(name string) bool { return h.states[name] == flawless }

// HasStopped reports whether an action keeps failing, or whether work is not done at all.
func (h Health) HasStopped(name string) bool {
	if h.isOfActions {
		return h.states[name] == failing
	}
	return h.states[name] == unseen
}

// FewProbes is the number of rounds up to which a single failed probe marks an action as failing. With more rounds,
// FewProbes probes must fail, one of them in the last third of the probing time. That is because a probe may meet a stale
// connection, which may open a circuit breaker for a while.
const FewProbes = 3

func (o *Outcome) actionStates() map[string]state {
	rounds, states, failures := o.Scenario.Service.Probes, map[string]state{}, map[string]int{}
	lastThird := o.Scenario.Until - (o.Scenario.Until-rules.RecoveredBy(&o.Scenario))/3
	for _, a := range o.Answers() {
		if a.Round == 0 {
			continue
		}
		s := flawless
		if !a.IsGood {
			failures[a.Name]++
			s = shaky
			if rounds <= FewProbes || a.Ended >= lastThird && failures[a.Name] >= FewProbes {
				s = failing
			}
		}
		states[a.Name] = max(states[a.Name], s)
	}
	from := time.Duration(rules.RecoveredBy(&o.Scenario))
	for _, stuck := range o.Notes.Waits.Actions { // a probe without a timeout
		if from <= stuck.Since && 2*stuck.Since < from+time.Duration(o.Scenario.Until) {
			states[stuck.Name] = failing
		}
	}
	return states
}

// healthOfWork returns the health of the marked work from some time on.
func (o *Outcome) healthOfWork(from int64) Health {
	h := o.History
	early, late := map[string]bool{}, map[string]bool{}
	for i := range h.Calls {
		switch c := &h.Calls[i]; {
		case !event.IsWork(c.Name), c.Result != history.Succeeded:
		case c.At < from:
			early[c.Key] = true
		case c.At < int64(o.Scenario.Until):
			late[c.Key] = true
		}
	}
	states := map[string]state{}
	for _, section := range invariants.Sections(&o.Verdict) {
		if goesOn := section.TrustEnds >= from && early[section.Key]; goesOn {
			states[target.NamePattern(section.Key)] = flawless
		}
	}
	earlyPatterns := map[string]bool{}
	for name := range early {
		earlyPatterns[target.NamePattern(name)] = true
	}
	for name := range late {
		pattern := target.NamePattern(name)
		states[pattern] = shaky
		if earlyPatterns[pattern] {
			states[pattern] = flawless
		}
	}
	return Health{states: states, Earlier: slices.Sorted(maps.Keys(earlyPatterns))}
}

// WorksInRecovery reports whether work with a name pattern begins, or is still in progress, at any time in the recovery
// period.
func (o *Outcome) WorksInRecovery(work string) bool {
	return o.healthOfWork(rules.RecoveryFrom(&o.Scenario)).IsSeen(work)
}

// HasStoppedUnderLock reports whether some work is no longer done in the second half of the recovery period, although its
// lock is still granted or renewed then. Its lock is the last key that a client has taken before it did the work.
func (o *Outcome) HasStoppedUnderLock(work string) bool {
	if o.Scenario.Service.Probes > 0 || !o.Health().HasStopped(work) {
		return false
	}
	h, from := o.History, int64(rules.RecoveredBy(&o.Scenario))
	lastTaken, isLock := map[int16]string{}, map[string]bool{}
	for i := range h.All {
		e := &h.All[i]
		isMark := e.Kind == history.Entered || e.Kind == history.Used
		if isMark && target.NamePattern(event.WorkName(h, e)) == work && lastTaken[e.Client] != "" {
			isLock[lastTaken[e.Client]] = true
		}
		if e.Kind != history.Executed || e.Status != redlock.Done {
			continue
		}
		key := target.NamePattern(h.Text(e.Key))
		if lockop.Acquires(e.Op) {
			lastTaken[e.Client] = key
		}
		isGranted := lockop.Acquires(e.Op) || lockop.EffectOf(e.Op, true) == lockop.ChangesTTL
		if isGranted && isLock[key] && from <= e.At && e.At < int64(o.Scenario.Until) {
			return true
		}
	}
	return false
}
