package judge

import (
	"slices"

	"driftlock/clock"
	"driftlock/internal/harness/aim"
	"driftlock/internal/overlay/hooks"
	"driftlock/sim/history"
	"driftlock/sim/scenario"
	"driftlock/sim/space"
)

// A lab judges the runs of an aimed search, and adds them to the coverage.
type lab struct {
	*Search
	goOn   func() bool
	isLate bool
	last   *Outcome
	failed *Outcome // the first failure
}

var _ aim.Lab = (*lab)(nil)

// Aim makes the aimed search, for as long as goOn says. It returns the failure that has ended it, or nil.
func (s *Search) Aim(goOn func() bool) *Outcome { return s.aim(goOn, false) }

// Measure is Aim for the drift margin alone.
func (s *Search) Measure(goOn func() bool) *Outcome { return s.aim(goOn, true) }

func (s *Search) aim(goOn func() bool, onlyMargin bool) *Outcome {
	if !s.code {
		return nil
	}
	l := &lab{Search: s, goOn: goOn}
	config := aim.Config{Space: *s.space, Rules: &s.rules, Shard: s.Shard, OnMachines: hooks.Enabled(), OnlyMargin: onlyMargin}
	s.lab, s.aimed = l, aim.New(l, config)
	s.Coverage.Ledger = &s.aimed.Ledger
	s.aimed.Run()
	return l.failed
}

// Deepen goes on with the aimed search beyond its caps, after Aim.
func (s *Search) Deepen(goOn func() bool) *Outcome {
	if s.lab == nil {
		return nil
	}
	s.lab.goOn, s.lab.isLate = goOn, false
	s.aimed.Deepen()
	return s.lab.failed
}

func (l *lab) GoesOn() {
	if l.failed != nil && l.OnFailure != nil && l.OnFailure(l.failed) {
		l.failed = nil
	}
}

func (l *lab) Draw(by space.Drawer) scenario.Scenario { return l.draw(by) }

func (l *lab) Calm(draw func() scenario.Scenario, together bool) *aim.Run {
	o := l.judgeFitted(draw, Aimed)
	if together && !o.Failed() {
		l.Coverage.noteCalmExit(o)
	}
	return l.note(o, true)
}

func (l *lab) Try(sc scenario.Scenario) *aim.Run { return l.note(l.Judge.Judge(sc, Aimed).Final, true) }

func (l *lab) Survey(sc scenario.Scenario) *aim.Run {
	l.mode.Survey = true
	defer func() { l.mode.Survey = false }()
	return l.Try(sc)
}

func (l *lab) Probe(sc scenario.Scenario) *aim.Run {
	o := l.Judge.Try(sc)
	return l.note(o, slices.Contains([]Failure{Marked, Exited, Misused, Unsimulated}, o.Failure))
}

// note counts a run, and keeps the first failure that counts.
func (l *lab) note(o *Outcome, counts bool) *aim.Run {
	l.last = o
	if l.failed == nil {
		l.Coverage.addAimed(l.Judge, o)
	}
	if l.failed == nil && counts && o.Failed() && !o.HasMismatchedTTL() && !l.Reported[o.Signature()] {
		l.failed = o
	}
	return o.run()
}

func (l *lab) Prefer(shows func(*history.History) bool) {
	if l.last.Violation != nil && !l.last.HasMismatchedTTL() && l.failed != nil && l.failed.Failure == Violated {
		l.failed, l.last.keeps = l.last, shows
	}
}

func (l *lab) Status() aim.Status {
	if l.failed != nil && l.failed.Failure != Violated {
		return aim.Failed
	}
	l.isLate = l.isLate || !l.goOn()
	switch {
	case l.isLate:
		return aim.Late
	case l.failed != nil:
		return aim.Violated
	}
	return aim.Searching
}

// run returns what a search reads of an outcome, or nil.
func (o *Outcome) run() *aim.Run {
	if o.History == nil {
		return nil
	}
	r := &aim.Run{
		Scenario: o.Scenario, History: o.History, Notes: &o.notes, TTLs: o.Verdict.TTLs,
		Failed: o.Failed(), Accepted: len(o.accepted) > 0,
	}
	if o.Violation != nil {
		r.FailedAt = clock.Duration(o.Violation.At)
	}
	return r
}
