package world

import (
	"fmt"

	"driftlock/internal/model/rules"
	"driftlock/sim/history"
)

// An expectation is something that must hold after the calm time.
type expectation struct {
	by    *Process
	what  string
	check func() error
	stack int // see callLog
}

// Eventually says what must hold in the end, when the faults are over and the code has had time to recover:
//
//	p.Eventually("each accepted job is done", jobs.AllDone)
//
// Check is called once, after the calm time of sim.Service and before the contexts end, even if p has crashed or was
// shut down. If it returns an error, that is a violation (no-recovery). It should look at the test's own state, as
// in [Process.Shared], and not wait. Without a calm time Eventually is an error, except in a sweep, which does not
// ask about recovery.
func (p *Process) Eventually(what string, check func() error) {
	switch {
	case check == nil:
		p.misused(fmt.Sprintf("p.Eventually(%q): the function is nil", what))
	case rules.Recovery.In(&p.w.Scenario):
		p.w.driver.Enter(p, history.Unmet, what)
		p.w.History.Expectations++
		p.w.expected = append(p.w.expected, expectation{p, what, check, p.w.calls.noteStack()})
	case !rules.BareLock.In(&p.w.Scenario):
		p.misused(fmt.Sprintf("p.Eventually(%q) needs faults that end: use the space sim.Service()", what))
	}
}

// misused fails the run, without blaming the code under test.
func (p *Process) misused(message string) {
	if tell := p.w.rules.OnMisuse; tell != nil {
		tell(message)
		return
	}
	p.Fatalf("%s", message)
}

// planRecovery makes a run with a calm time last until its end, and judges the expectations then.
func (w *World) planRecovery() {
	if !rules.Recovery.In(&w.Scenario) {
		return
	}
	w.Await(int64(w.Scenario.Until), func() {
		w.inspect(w.Clients...)
		if len(w.expected) == 0 {
			return
		}
		c := w.Observer()
		observer := w.newProcess(c, c.Conf.Name)
		c.Begin()
		w.driver.Start(observer, func() { w.checkExpectations(observer) })
	})
}

func (w *World) checkExpectations(observer *Process) {
	for _, x := range w.expected {
		began := w.driver.Now()
		if err := x.check(); err != nil {
			if w.driver.Now() > began || w.over.Load() {
				err = fmt.Errorf("%w (the function given to Eventually must not wait: the run ends meanwhile)", err)
			}
			w.driver.Enter(observer, history.Unmet, x.what)
			w.Record(x.by, history.Event{Kind: history.Unmet}, x.what, "", err.Error())
			w.record(x.by, x.stack, history.Call{Name: history.Unmet.String(), Key: x.what, At: w.Now})
		}
	}
}
