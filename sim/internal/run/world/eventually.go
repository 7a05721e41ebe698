package world

import (
	"fmt"
	"time"

	"driftlock/sim/internal/history"
	"driftlock/sim/internal/run/rules"
)

// An expectation is something that must hold after the recovery period.
type expectation struct {
	by    *Process
	what  string
	check func() error
	stack int // see package calllog
}

// Eventually is documented in package sim.
func (p *Process) Eventually(what string, check func() error) {
	switch {
	case check == nil:
		p.misused(fmt.Sprintf("p.Eventually(%q): the function is nil", what))
	case rules.IsService(&p.w.Scenario):
		p.w.driver.Enter(p, history.Unmet, what)
		p.w.History.Expectations++
		p.w.expected = append(p.w.expected, expectation{p, what, check, p.w.CallLog.NoteStack()})
		p.w.EndTurn()
	case !rules.IsSweep(&p.w.Scenario): // a sweep checks only the lock, and ignores p.Eventually
		p.misused(fmt.Sprintf("p.Eventually(%q) needs faults that end: use the space sim.Service()", what))
	}
}

// misused fails the run, without blaming the code under test.
func (p *Process) misused(message string) {
	if !p.w.rules.Misused(message) {
		p.Fatalf("%s", message)
	}
}

// planRecovery makes a run with a recovery period last until its end, and judges the expectations then.
func (w *World) planRecovery() {
	if !rules.IsService(&w.Scenario) {
		return
	}
	w.Await(int64(w.Scenario.Until), func() {
		w.inspect(w.Clients...)
		if w.Mode().Inspect {
			w.noteWaiting()
		}
		w.rules.Output.Notes.EndTimers()
		w.noteWaits()
		if len(w.expected) == 0 {
			return
		}
		c := w.Observer()
		for _, x := range w.expected { // each in a process of its own, so that one that waits holds up no other
			observer, judged := w.newProcess(c, c.Conf.Name), w.rules.Output.Notes.BeginCheck(x.what)
			c.Begin()
			w.driver.Start(observer, func() { w.check(observer, x, judged) })
		}
	})
}

func (w *World) check(observer *Process, x expectation, judged func()) {
	w.driver.BeginsCheck(observer, x.by)
	began := w.driver.Now()
	err := x.check()
	if w.driver.Enter(observer, history.Unmet, x.what); w.History.Closed {
		return
	}
	if judged(); err == nil {
		return
	}
	if w.ending.over.Load() {
		err = fmt.Errorf("%w (the check has waited for %v, and the run has ended meanwhile: a check cannot call a client or a host, "+
			"so call it in the workload and keep the result in p.Shared)", err, time.Duration(w.Now-began))
	}
	w.noteWaiting()
	w.Record(x.by, history.Event{Kind: history.Unmet}, x.what, "", err.Error())
	w.record(x.by, x.stack, history.Call{Name: history.Unmet.String(), Key: x.what, At: w.Now})
}
