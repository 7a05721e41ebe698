package simlock

import (
	"fmt"
	"strings"
	"testing"

	"driftlock/sim"
	"driftlock/sim/internal/run/config"
	"driftlock/sim/simtest"
)

// A propertySearch makes the experiments of one property, and fills in its row.
type propertySearch struct {
	*suite
	t   *testing.T
	row *Row

	passes      int // of experiments
	leftOut     int // planned faults
	hasAccepted bool
}

// search makes the experiments of a property up to the first that fails. It goes on after the known failure of
// another property, which must not hide a new one.
func (s *suite) search(t *testing.T, d definition, row *Row) {
	experiments, err := d.plan(t, s.Lock)
	if err != nil {
		row.Status = NotTested
		row.note(err.Error())
		t.SkipNow()
	}
	p := &propertySearch{suite: s, t: t, row: row}
	var repeats []experiment // they go last, because a saved failure has the number of its experiment
	for _, e := range experiments {
		excused, passesBefore := s.excusesOf(t, d.name, e), p.passes
		p.check(e, excused, p.record)
		hasFailedAsKnown := row.Status == Known && s.Known[d.name] != ""
		if hasFailedAsKnown || s.isBlocked() {
			return
		}
		if e.mayHideTwoHolders && excused.others != "" && excused.twoHolders == "" {
			repeats = append(repeats, e.onlyForTwoHolders(p.passes > passesBefore))
		}
	}
	for _, e := range repeats {
		p.check(e, s.excusesOf(t, d.name, e), p.recordRepeat)
	}
	switch {
	case p.hasAccepted:
		row.Status = Known
		row.note("a failure that simtest.Accept names")
	case p.passes == len(experiments):
		row.Status = Held
		row.note(s.limitOf(d.name))
		if p.leftOut > 0 {
			row.note(fmt.Sprintf("%d planned faults were left out", p.leftOut))
			s.hasLeftOut = true
		}
	}
}

// check makes one experiment. A failure that is not excused ends the subtest.
func (p *propertySearch) check(e experiment, excused excuses, record func(config.Result, excuses)) {
	property := p.row.Property
	part := config.Suite{
		IsSet: true, IsNews: p.isNews, LeaseAdvice: p.leaseAdvice(p.t, property),
		Scenarios: e.scenarios, Draw: e.draw,
		OnResult: func(r config.Result) { record(r, excused) },
	}
	if excused != (excuses{}) {
		part.Expects = func(format string) bool { return excused.of(format) != "" }
	}
	if p.mustNoticePauses(property) {
		e.space = e.space.Edit(func(sc *sim.Scenario) { sc.Service.NoticesPauses = true })
	}
	simtest.Check(p.t, e.space, e.workload, append(e.options(property, part), p.Options...)...)
}

// record notes the result of an experiment.
func (p *propertySearch) record(r config.Result, excused excuses) {
	switch {
	case !r.HasFailed:
		p.passes++
		p.leftOut += r.LeftOut
		p.hasAccepted = p.hasAccepted || r.HasAccepted
	case r.IsExpected:
		p.recordKnown(r, excused.of(r.Format))
	case len(r.Lacking) > 0:
		p.obstacle = lackOf(r.Lacking)
	case p.row.Margin == nil: // a margin speaks for itself
		p.row.Detail = r.Reason // in place of the failures that were excused, which have their notes
		if r.Format == twoHolders && excused.others != "" {
			p.row.note("no entry of Known explains two holders")
		}
		p.noticesLate = p.noticesLate || p.row.Property == LossNoticed && r.HasCause
	}
}

// recordRepeat notes only what the first search of the same experiment has not shown.
func (p *propertySearch) recordRepeat(r config.Result, excused excuses) {
	if r.HasFailed && !r.IsExpected {
		p.record(r, excused)
	}
}

func (p *propertySearch) recordKnown(r config.Result, reason string) {
	p.row.Status = Known
	if !strings.Contains(p.row.Detail, reason) {
		p.row.note(reason)
	}
	if p.Known[p.row.Property] == "" { // the reader must be able to tell whether it is the same bug
		p.row.note(r.Reason)
		p.excusedNotes = append(p.excusedNotes, noteOnExcused(p.row.Property, r.Reason, reason))
	}
}
