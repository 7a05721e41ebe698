package driftfactor

// A drift factor is safe only for the clocks that it was calculated for. This file writes those conditions, as a checklist
// that an operator can confirm on each machine. For "replay tune --clock-error 50ms --ttl 10s", the premise is:
//
//	Within any 10s, no clock gains or loses more than 100ms.
//	Safe for TTLs of 10s or more if, on every server and client:
//	  - no clock is ever more than 50ms off
//	  - no client's clock is stepped (otherwise add --step)
//	  - no virtual machine is paused or migrated (otherwise add --blackout)
//
// The figures are exact: rounded up they would promise too much, and rounded down they would not follow from the bounds.

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/sim/internal/base/arith"
)

// Premise returns what must be true of the clocks, and the TTLs for which the factor then holds.
func (a Answer) Premise() string { return Premise(a.claim(), a.questionSet()...) }

// questionSet returns the questions whose bounds the factor needs. If a daemon's rate limits the corrections within the
// TTL, that rate is normally the only bound. But a factor below it, which counts on the buffer, covers a long TTL only
// because the clock error is bounded too.
func (a Answer) questionSet() questionSet {
	if a.reliesOnSlew() && !a.AnyError && a.Factor < a.share() {
		return questionSet{a.Question, a.withTTL(forever)}
	}
	return questionSet{a.Question}
}

// claim says for which locks the factor is safe.
func (a Answer) claim() string {
	if a.holdsForAnyTTL() {
		return "Safe for any TTL" + a.unusualBuffer()
	}
	return fmt.Sprintf("Safe for TTLs of %v or more%s", exact(a.TTL), a.unusualBuffer())
}

func (a Answer) holdsForAnyTTL() bool {
	boundsRates := a.stepsAndStops() == 0 && (a.Error == 0 || a.reliesOnSlew())
	return boundsRates && a.Buffer >= arith.ExpiryRounding && a.withTTL(shortestTTL).IsCoveredBy(a.Factor)
}

// unusualBuffer names the drift buffer, after a space, unless it is the default.
func (q Question) unusualBuffer() string {
	if q.Buffer == redlock.DefaultDriftBuffer {
		return ""
	}
	return fmt.Sprintf(" (buffer %v)", exact(q.Buffer))
}

// Premise says in its first line how much the clocks of some questions may gain or lose. The other lines are the checklist
// of a claim: the bounds and settings from which that limit follows. The questions may differ in their drift, step and TTL,
// as the cells of a sweep do.
func Premise(claim string, questions ...Question) string {
	s := questionSet(questions)
	limit := s.gainOrLoss()
	if s.last().Step > 0 {
		limit += fmt.Sprintf(" On top of that come steps of up to %s in all.", s.step())
	}
	if s.last().Blackout > 0 {
		limit += fmt.Sprintf(" On top of that come blackouts of up to %s in all.", s.blackout())
	}
	return limit + "\n" + s.checklist(claim)
}

// A questionSet is one or more questions about the same kind of clock and the same error.
type questionSet []Question

func (s questionSet) last() Question { return s[len(s)-1] }

func (s questionSet) driftVaries() bool {
	return slices.ContainsFunc(s, func(q Question) bool { return q.Drift != s[0].Drift })
}

func (s questionSet) ttlVaries() bool {
	return slices.ContainsFunc(s, func(q Question) bool { return q.TTL != s[0].TTL })
}

func (s questionSet) reliesOnSlew() bool { return slices.ContainsFunc(s, Question.reliesOnSlew) }

func (s questionSet) reliesOnError() bool {
	return slices.ContainsFunc(s, func(q Question) bool { return !q.reliesOnSlew() })
}

// drift names the bound on the drift. It is "" if that is 0.
func (s questionSet) drift() string {
	switch {
	case s.driftVaries():
		return "its drift"
	case s[0].Drift > 0:
		return "a drift of " + Share(s[0].Drift).String()
	}
	return ""
}

// step names the bound on the steps.
func (s questionSet) step() string {
	return s.bound("step", func(q Question) time.Duration { return q.Step })
}

func (s questionSet) blackout() string {
	return s.bound("blackout", func(q Question) time.Duration { return q.Blackout })
}

func (s questionSet) bound(name string, of func(Question) time.Duration) string {
	if slices.ContainsFunc(s, func(q Question) bool { return of(q) != of(s[0]) }) {
		return "the cell's " + name
	}
	return exact(of(s[0]))
}

// gainOrLoss returns the sentence on which the rule rests.
func (s questionSet) gainOrLoss() string {
	q := s.last()
	switch {
	case q.Error == 0 && s.driftVaries():
		return fmt.Sprintf("In any interval, no clock gains or loses more than its drift allows: at %v, that is %v within %v.",
			Share(q.Drift), exact(q.shift()), exact(q.TTL))
	case q.Error == 0:
		return fmt.Sprintf("No clock gains or loses more than %v of any interval, which is %v within %v.",
			Share(q.Drift), exact(q.shift()), exact(q.TTL))
	case !s.driftVaries() && !s.ttlVaries():
		return fmt.Sprintf("Within any %v, no clock gains or loses more than %v.", exact(q.TTL), exact(q.shift()))
	}
	var limits []string
	if s.reliesOnError() {
		limits = append(limits, exact(Swing(q.Error)))
	}
	if s.reliesOnSlew() {
		limits = append(limits, Share(q.Clock.Slew).String()+" of the TTL")
	}
	limit := strings.Join(limits, " or ")
	if len(limits) > 1 {
		limit += ", whichever is less"
	}
	if drift := s.drift(); drift != "" {
		limit += ", plus " + drift
	}
	return fmt.Sprintf("Within one TTL, no clock gains or loses more than %s.", limit)
}

// checklist returns a claim, and a line for each of its conditions.
func (s questionSet) checklist(claim string) string {
	const item = "\n  - "
	conditions := s.bounds()
	if s.last().Step > 0 {
		conditions = append(conditions, fmt.Sprintf("a clock's steps add up to at most %s within your longest TTL", s.step()))
	}
	if q := s.last(); q.Blackout == 0 {
		conditions = append(conditions, "no virtual machine is paused or migrated"+otherwiseAdd(q.Caller.names().blackout))
	} else {
		const format = "blackouts add up to at most %s within your longest TTL,\n    and a clock catches up by no more. Apart from that:"
		conditions = slices.Insert(conditions, 0, fmt.Sprintf(format, s.blackout()))
		if q.Step == 0 {
			conditions = append(conditions, "no clock is stepped"+setups[q.Clock.Name].stockSteps+otherwiseAdd(q.Caller.names().step))
		}
	}
	return claim + " if, on every server and client:" + item + strings.Join(conditions, item)
}

// bounds returns the clauses from which gainOrLoss follows, for clocks that keep running.
func (s questionSet) bounds() (clauses []string) {
	q := s.last()
	if q.Error == 0 {
		rate := fmt.Sprintf("no clock exceeds %s, even while a time daemon corrects it", cmp.Or(s.drift(), "a drift of 0"))
		return q.forbiddingSteps(rate, "clock")
	}
	besides := ""
	if drift := s.drift(); drift != "" {
		besides = ", apart from " + drift
	}
	if s.reliesOnError() {
		bound := fmt.Sprintf("no clock is ever more than %v off", exact(q.Error))
		if q.ApartFromSteps {
			bound = "its steps aside, " + bound
		}
		switch {
		case q.AssumesStepThreshold():
			bound += " (assumed: " + q.Clock.Name + "'s step threshold)"
		case q.Assumed.Error:
			bound += " (assumed)"
		}
		// A step keeps the wall clock within its error, but the holder counts on the monotonic clock, which no step corrects.
		clauses = q.forbiddingSteps(bound+besides, "client's clock")
	}
	if s.reliesOnSlew() {
		clauses = append(clauses, q.slewConditions()...)
		if besides == "" {
			besides = otherwiseAdd(q.Caller.names().drift)
		}
		clauses = append(clauses, fmt.Sprintf("no oscillator is more than %v fast or slow%s", Share(oscillator), besides))
	}
	return clauses
}

// forbiddingSteps returns a clause. Unless the question bounds the steps, it adds one that rules them out for some clocks.
func (q Question) forbiddingSteps(clause, which string) []string {
	if q.stepsAndStops() > 0 {
		return []string{clause}
	}
	return []string{clause, "no " + which + " is stepped" + otherwiseAdd(q.Caller.names().step)}
}

// slewConditions returns what must hold for the clock to keep to its Slew. A program may have added a kind of its own.
func (q Question) slewConditions() []string {
	known, ok := setups[q.Clock.Name]
	switch {
	case !ok || !slices.Contains(Clocks, q.Clock):
		limit := fmt.Sprintf("no clock runs more than %v fast or slow while it is corrected", Share(q.Clock.Slew))
		return q.forbiddingSteps(limit, "clock")
	case q.stepsAndStops() > 0:
		return known.withSteps
	}
	return known.withoutSteps
}

func otherwiseAdd(setting string) string { return " (otherwise add " + setting + ")" }

func exact(d time.Duration) string { return arith.Span(clock.Duration(d)) }
