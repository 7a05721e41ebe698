package judge

import (
	"errors"
	"fmt"
	"slices"

	"driftlock/clock"
	"driftlock/internal/harness/ledger"
	"driftlock/internal/harness/progress"
	"driftlock/internal/simdata/rules"
	"driftlock/sim/tune/grid"
)

// ErrNoWork means that there is nothing to measure.
var ErrNoWork = errors.New("in runs without faults, " + unmarked)

// Margins measures the drift margin of each piece of work for as long as goOn says, and makes no other search. It returns an
// error if the code panics, does not end, or marks no work.
func (s *Search) Margins(goOn func() bool) ([]grid.Margin, error) {
	if !s.Has(rules.LeaseEdge) || !s.code {
		return nil, errors.New("the drift margin needs a workload, and the space sim.Service()")
	}
	if o := s.Measure(goOn); o != nil {
		return nil, errors.New(o.Report("in the measurement of the drift margin", nil))
	}
	work := s.Coverage.Ledger.Where(func(e *ledger.Entry) bool { return e.Subject == ledger.Work && e.State != ledger.Counted })
	failure := s.lab.tolerated
	if len(work) == 0 && failure != nil {
		return nil, errors.New(failure.Report("in a run without faults", nil))
	}
	if len(work) == 0 {
		return nil, ErrNoWork
	}
	var margins []grid.Margin
	for _, name := range distinct(work, func(e *ledger.Entry) string { return e.Name }) {
		own := slices.DeleteFunc(slices.Clone(work), func(e *ledger.Entry) bool { return e.Name != name })
		margins = append(margins, valueOf(name, &ledger.Ledger{Entries: own}))
	}
	if least := s.Coverage.Ledger.Least(ledger.Measured, ledger.Skipped); failure != nil && (least == nil || least.Is >= 0) {
		reason := "the code has failed for another reason than drift, so run simtest.Check for a report: " +
			failure.title("in the measurement")
		for i, m := range margins {
			margins[i] = grid.Margin{Work: m.Work, Reason: reason, Scenario: new(failure.ForFile())}
		}
	}
	return margins, nil
}

// MarginWarnings returns the warnings after Margins. A negative figure is a result there, and no warning.
func (s *Search) MarginWarnings() Warnings {
	s.Coverage.Setup.AllowedWarnings = s.rules.AllowedWarnings
	return slices.DeleteFunc(s.Coverage.warningsNamed(rules.NoDeadline, rules.NoMargin), s.Coverage.allows)
}

// valueOf returns the margin that the entries of one piece of work show. If they are incomplete, the least gap is still worth
// knowing if it is negative, if it only differs from seed to seed, or if it includes all retries of the holder
// or the wait of a rival.
func valueOf(work string, l *ledger.Ledger) grid.Margin {
	value := grid.Margin{Work: work}
	isBounded := true
	for _, e := range l.Unmeasured() {
		if isBounded {
			value.Reason = whyNoMargin[e.Reason]
		}
		isBounded = isBounded && slices.Contains([]ledger.Reason{ledger.Varies, ledger.Retries, ledger.OnSchedule}, e.Reason)
	}
	isByLuck := func(e *ledger.Entry) bool {
		return e.Margin.IsByLuck() && e.Margin.Unfenced && e.Reason != ledger.Retries
	}
	if isBounded && slices.ContainsFunc(l.Entries, isByLuck) {
		value.Reason, isBounded = whyNoMargin[ledger.NoDeadline], false
	}
	if m := l.Least(ledger.Measured, ledger.Skipped); m != nil && (isBounded || m.Rounded() < 0) {
		value.Value, value.Scenario = new(clock.Duration(m.Rounded())), new(m.In)
		value.AtMost = value.Reason != ""
	}
	return value
}

// MarginStage says how far a measurement of the margins is.
func (s *Search) MarginStage() progress.Stage {
	done, all := s.Coverage.Ledger.Progress()
	runs := s.Coverage.AimedRuns()
	text := fmt.Sprintf("%d of %d margins are measured, in %d runs", done, all, runs)
	return progress.Extrapolated(text, runs, done, max(all, 1))
}
