package judge

import (
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/internal/harness/aim"
	"driftlock/internal/harness/target"
	"driftlock/internal/overlay/hooks"
	"driftlock/internal/simdata/rules"
	"driftlock/sim/history"
	"driftlock/sim/scenario"
	"driftlock/sim/space"
)

// A lab judges the runs of an aimed search, and adds them to the coverage.
type lab struct {
	*Search
	goOn      func() bool
	tolerated *Outcome // the first failure that has not ended such a measurement
	isLate    bool
	isEnded   bool // by the first of the failures
	last      *Outcome
	failures  []*Outcome // the distinct ones that OnFailure has not dealt with yet
}

var _ aim.Lab = (*lab)(nil)

// Aim makes the aimed search, for as long as goOn says. It returns the failure that has ended it, or nil.
func (s *Search) Aim(goOn func() bool) *Outcome { return s.aim(goOn, false) }

// Measure is Aim for the drift margin alone. A violation or a call of p.Fatalf does not end it, because a negative margin
// leads to those.
func (s *Search) Measure(goOn func() bool) *Outcome { return s.aim(goOn, true) }

func (s *Search) aim(goOn func() bool, onlyMargin bool) *Outcome {
	if !s.code {
		return nil
	}
	l := &lab{Search: s, goOn: goOn}
	config := aim.Config{Space: *s.space, Rules: &s.rules, Shard: s.Shard, OnMachines: hooks.Enabled(), OnlyMargin: onlyMargin}
	config.InputSeed, config.FirstSeed, config.Transcript = s.InputSeed, s.FirstSeed, s.Transcript
	config.IsShort, config.Steps = s.IsShort, s.Sequences.Mean
	s.onlyMeasures = onlyMargin
	s.lab, s.aimed = l, aim.New(l, config)
	s.Coverage.Ledger = &s.aimed.Ledger
	defer s.countIn(&s.Coverage.FailedRuns)()
	s.aimed.Run()
	return l.failure()
}

// Deepen goes on with the aimed search beyond its caps, after Aim.
func (s *Search) Deepen(goOn func() bool) *Outcome {
	if s.lab == nil {
		return nil
	}
	s.lab.goOn, s.lab.isLate = goOn, false
	defer s.countIn(&s.Coverage.FailedRuns)()
	s.aimed.Deepen()
	return s.lab.failure()
}

// OwesMargin reports whether the next run of the aimed search is for a margin that the test demands.
func (s *Search) OwesMargin() bool { return s.aimed != nil && s.aimed.OwesMargin() }

// IsRacing reports whether the next run of the aimed search is for the races among actions.
func (s *Search) IsRacing() bool { return s.aimed != nil && s.aimed.IsRacing() }

// AimedParts returns aim.Search.Parts, once the aimed search has begun.
func (s *Search) AimedParts() int { return s.aimed.Parts() }

// failure returns the first, or nil.
func (l *lab) failure() *Outcome {
	if len(l.failures) == 0 {
		return nil
	}
	return l.failures[0]
}

func (l *lab) TTLs() []time.Duration { return l.ttls }

func (l *lab) GoesOn() {
	for len(l.failures) > 0 && l.OnFailure != nil && !l.isEnded {
		l.isEnded = !l.OnFailure(l.failures[0])
		if !l.isEnded {
			l.failures = l.failures[1:]
		}
	}
}

func (l *lab) Draw(by space.Drawer) scenario.Scenario { return l.draw(by) }

func (l *lab) Calm(draw func() scenario.Scenario, together bool) *target.Run {
	o := l.judgeFitted(draw, Aimed)
	if together && !o.Failed() {
		l.Coverage.noteCalmExit(o)
	}
	return l.note(o)
}

func (l *lab) Try(sc scenario.Scenario) *target.Run { return l.note(l.Judge.Judge(sc, Aimed).Final) }

func (l *lab) Survey(draw func() scenario.Scenario) *target.Run {
	l.mode.Survey = true
	defer func() { l.mode.Survey = false }()
	return l.Calm(draw, false)
}

func (l *lab) Probe(sc scenario.Scenario, excuse rules.Excuse) *target.Run {
	o := l.Judge.Try(sc)
	if slices.Contains([]Failure{Marked, Exited, Misused, Unsimulated, Interrupted}, o.Failure) {
		return l.note(o)
	}
	l.excuse(o, excuse)
	l.count(o)
	return o.run()
}

func (l *lab) count(o *Outcome) {
	l.last = o
	if len(l.failures) == 0 { // a report names the run by this count
		l.Coverage.addAimed(l.Judge, o)
	}
}

// note counts a run, and keeps its failure if that is a new one.
func (l *lab) note(o *Outcome) *target.Run {
	l.count(o)
	isExcused := l.excusesSilence(o)
	l.Coverage.warnOfRun(l.Judge, o, false)
	if isExcused {
		return o.run()
	}
	if l.onlyMeasures && (o.Failure == Violated || o.Failure == Fatal) {
		if l.tolerated == nil && !o.HasMismatchedTTL() {
			l.tolerated = o
		}
		return o.run()
	}
	if l.isNewFailure(o) && l.indexOf(o) < 0 {
		l.failures = append(l.failures, o)
	}
	return o.run()
}

// indexOf returns the number of the failure with the same signature, or -1.
func (l *lab) indexOf(o *Outcome) int {
	return slices.IndexFunc(l.failures, func(known *Outcome) bool { return known.Signature() == o.Signature() })
}

func (l *lab) Prefer(shows func(*history.History) bool) {
	i := l.indexOf(l.last)
	if i < 0 || l.last.Violation == nil || l.last.HasMismatchedTTL() {
		return
	}
	l.last.keeps = shows
	others := slices.Delete(l.failures, i, i+1)
	l.failures = slices.Insert(others, 0, l.last)
}

func (l *lab) Status() target.Status {
	if len(l.failures) > 0 && l.failures[0].Failure != Violated {
		return target.Failed
	}
	l.isLate = l.isLate || !l.goOn()
	switch {
	case l.isLate:
		return target.Late
	case len(l.failures) > 0:
		return target.Violated
	}
	return target.Searching
}

// run returns what a search reads of an outcome, or nil.
func (o *Outcome) run() *target.Run {
	if o.History == nil {
		return nil
	}
	r := &target.Run{
		Scenario: o.Scenario, History: o.History, Notes: &o.notes, TTLs: o.Verdict.TTLs,
		Failed: o.Failed(), Accepted: len(o.accepted) > 0,
	}
	if o.Violation != nil {
		r.FailedAt = clock.Duration(o.Violation.At)
	}
	if o.Panic != nil {
		r.PanickedAt = clock.Duration(o.Panic.At)
	}
	return r
}
