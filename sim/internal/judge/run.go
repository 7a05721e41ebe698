package judge

import (
	"cmp"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"strings"

	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/goruntime/debugger"
	"driftlock/sim/internal/goruntime/racedetector"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/run/config"
	"driftlock/sim/internal/run/notes"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/internal/run/simerr"
	"driftlock/sim/scenario"
)

// This file makes one run of a scenario, and turns it into an Outcome. The code under test may panic or call
// runtime.Goexit, so it runs on a goroutine of its own. What the history doesn't record, such as a call of t.Errorf or a
// data race, is collected in an ending, and decide.go then says whether the run has failed.
//
// A run can also be void. Say a fault preempts a goroutine in the function refill, while another goroutine spins on an
// atomic that refill would set. Simulated time stands still, and only a limit in real time ends the run. That limit may
// also be reached because the computer has stalled, so the run is made again. If it is void again, refill is no longer
// preempted, and the scenario runs once more.

// How says how a run is made. The zero value is an ordinary run. Its reruns are made in the same way.
type How struct {
	Inspect bool // for a report: the history also says what was left in Redis, and where the code waited
	Survey  bool // the notes say where a goroutine can be overtaken, and the action of each call
	NoLines bool // calls get no line of code, which is faster
	Apart   bool // each client has Redis servers of its own

	// SparesTest is for a run whose failure does not count. On machines, t.Errorf does not fail the test in it.
	SparesTest bool

	// Insists is for the rerun of a known failure. It is never void, or a computer that stalls could make the failure pass.
	Insists bool

	EndlessIn  string // the run fails early in this loop: see outcome.Outcome.EndlessLoop
	NoFindings bool   // a finding counts only if the scenario names it
	NoCauses   bool   // no failure is accepted by its cause, because the run is to find that cause

	breakAt         debugger.Break
	isWithoutFaults bool     // the run is to show where the code waits anyway
	waived          []string // see config.Mode
}

// A trial is a judge at work on one scenario and its reruns.
type trial struct {
	Judge
	How
	scope Scope // only Rule reads it
}

// aside returns the trial for a run with which another one is compared. No test, report or debugger sees that run.
func (t trial) aside() trial {
	t.Account, t.SparesTest, t.Unfiltered = nil, true, true
	t.breakAt, t.Inspect = debugger.Nowhere, false
	return t
}

// Try runs a scenario, and decides whether that one run has failed. Rule also makes the reruns that it calls for.
func (j Judge) Try(sc scenario.Scenario, how How) *outcome.Outcome {
	return trial{Judge: j, How: how}.run(sc)
}

// run is Try. It repeats a void run. From the second void run on, it also exempts the function of the last preemption.
func (t trial) run(sc scenario.Scenario) *outcome.Outcome {
	sc = t.config.WithHosts(sc)
	for voids := 0; ; voids++ {
		o, end := t.simulate(sc)
		if o.IsDropped {
			return o
		}
		t.cost += t.costOf(o)
		t.notePaths(o)
		t.announceBusyLoop(o)
		t.decide(o, end)
		t.count(o)
		if t.Insists || !end.voids(o) {
			return t.pastAccepted(o, end)
		}
		t.Excuse(o, rules.RealTime)
		if voids > 0 {
			t.spared = append(t.spared, lastPreempted(&sc, &o.Notes))
		}
	}
}

// decide gives a run its Failure. decide.go has the rules that need only the run itself.
func (t trial) decide(o *outcome.Outcome, end ending) {
	if o.History != nil {
		t.spareReapers(o)
	}
	run := t.finished(o, end)
	run.decide()

	// These may fail a run that has passed so far.
	t.failByFinding(o)
	t.blameLateWork(o, end)
	noteClues(o)

	if o.Failed() && !t.Apart { // in the negative control, an accepted failure still shows that the test notices
		t.dropAccepted(o)
	}
	if !o.Failed() {
		run.confirmPass()
	}
}

func (j Judge) finished(o *outcome.Outcome, end ending) finishedRun {
	return finishedRun{outcome: o, end: end, options: &j.config, hasWorkload: j.hasWorkload, test: j.test}
}

// spareReapers lets a test that checks its work delete another's key that has no TTL: see invariants.IsReaping. The history of a
// run has no assertions, and a fault may keep one run from all marks, so the verdict cannot decide that by itself.
func (l *lessons) spareReapers(o *outcome.Outcome) {
	l.checksWork = l.checksWork || len(o.Notes.Asserted) > 0 || invariants.HasMarks(o.History)
	if l.checksWork {
		o.Verdict.Violations = slices.DeleteFunc(o.Verdict.Violations, invariants.IsReaping)
	}
}

// voids reports whether real time has ended a run before anything else failed, so that it shows nothing.
func (e ending) voids(o *outcome.Outcome) bool {
	return errors.Is(o.Err, simerr.ErrSpinsOnMemory) && o.Kind == kindOf(e.err) && o.History != nil && !e.isMarked
}

// simulate runs the code, and returns what has happened. It judges nothing.
func (t trial) simulate(sc scenario.Scenario) (o *outcome.Outcome, end ending) {
	t.runs++
	if t.anew != nil && t.runs > 1 {
		return t.simulateAnew(sc)
	}
	return t.simulateLoaded(sc)
}

// simulateLoaded is simulate with the code that the runner has.
func (t trial) simulateLoaded(sc scenario.Scenario) (o *outcome.Outcome, end ending) {
	o = &outcome.Outcome{Scenario: sc, Setup: outcome.Setup{
		CheckedWith: t.CheckedWith(),
		Spared:      t.spared, HasUnaskedSilence: t.hasUnaskedSilence(&sc), IsInSuite: t.config.Suite.IsSet,
		OwnVariables: t.config.Variables != nil, RunsSteps: t.simulator.Steps(),
	}}
	if t.IsInterrupted() {
		return o, ending{err: simerr.ErrInterrupted}
	}
	if t.Watch.BeforeRun != nil {
		t.Watch.BeforeRun(sc)
	}
	flight, mode := &t.inFlight, config.Mode{
		Apart: t.Apart, Inspect: t.Inspect, Survey: t.Survey, NoLines: t.NoLines, Break: t.breakAt,
		EndlessIn: t.EndlessIn, Gauge: t.Progress.BeginRun(&sc), Spared: t.spared, Waived: t.waived,
	}
	flight.begin(mode, t.SparesTest || hasProbes(&sc) || t.wouldExcuseSilence(&sc), t.IsInterrupted)
	failedBefore, racesBefore := t.testFailed(), racedetector.Reports()
	returned, crash := onGoroutine(func() { _, end.err = t.simulator.Run(sc) })
	t.Progress.EndRun(t.simulator.History())
	if flight.panicked == nil && crash != nil { // of the simulator, or of a function in an option
		end.err = crash
	}
	end.returned, end.isMarked, end.hasDataRace = returned, !failedBefore && t.testFailed(), racedetector.Reports() > racesBefore
	end.panicked, end.fatal, end.misuse = flight.panicked, flight.alarms.Fatal.Load(), flight.alarms.Misuse.Load()
	o.Notes.Sharing, o.AfterEnd = flight.notes.Sharing, flight.alarms.AfterEnd()
	o.IsUrgent = errors.Is(end.err, simerr.ErrInterrupted)
	if t.simulator.History() != nil { // a run that was given up may still write to its notes
		o.History, o.Verdict = t.simulator.Own()
		o.Notes, o.Refused = flight.notes, refusedWrites(o.History)
	}
	return o, end
}

// costOf returns the cost of a run, in events. Beginning and ending a run adds a fixed cost, which is higher if the run
// has to start an application or reset a database.
func (j Judge) costOf(o *outcome.Outcome) int {
	const ofRun, ofApplication, stepsPerEvent = 300, 3000, 20
	switch {
	case o.History == nil:
		return ofRun
	case j.simulator.Steps():
		return o.History.Len() / stepsPerEvent
	case j.config.Variables != nil || len(j.config.Stores) > 0 || o.Notes.Loop != nil:
		return ofApplication + o.History.Len()
	}
	wakeups := 0 // code that only sleeps and computes has no events
	for _, instants := range o.Notes.Wakeups {
		wakeups += len(instants)
	}
	return ofRun + o.History.Len() + wakeups
}

func (j Judge) testFailed() bool { return j.test != nil && j.test.Failed() }

// onGoroutine runs f on another goroutine, and reports whether it returned. It may call runtime.Goexit, or panic.
func onGoroutine(f func()) (returned bool, crash error) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer func() {
			if v := recover(); v != nil {
				crash = fmt.Errorf("panic: %v\n%s", v, debug.Stack())
			}
		}()
		f()
		returned = true
	}()
	<-done
	return returned, crash
}

// noteClues gives the history of a failure the inputs of the action in which the code has failed. A failure after the run, as in
// p.Cleanup, is in no action and has no event, so its message takes their place.
func noteClues(o *outcome.Outcome) {
	switch {
	case o.History == nil || o.Panic == nil:
	case o.Has(history.Failed):
		client, _, _ := strings.Cut(o.Panic.Process, "/")
		o.History.Clues = o.Notes.Inputs.ArgumentsAt(client, clock.Duration(o.Panic.At))
	default:
		o.History.Clues = []string{fmt.Sprint(o.Panic.Value)}
	}
}

func refusedWrites(h *history.History) (n int) {
	for i := range h.All {
		e := &h.All[i]
		isWrite := e.Kind == history.Used || e.Kind == history.Stored
		if isWrite && e.Status != redlock.Done {
			n++
		}
	}
	return n
}

// lastPreempted returns the function of a run's last preemption. The run must have had one.
func lastPreempted(sc *scenario.Scenario, noted *notes.Notes) string {
	var preempted []notes.Visit
	for i, a := range sc.Aimed {
		if a.Kind == fault.Preempt {
			preempted = append(preempted, noted.Injected[i]...)
		}
	}
	return slices.MaxFunc(preempted, func(a, b notes.Visit) int { return cmp.Compare(a.At, b.At) }).Function
}

// Debug judges a scenario as it is, and stops in a debugger. A run without a fault stops at its failure. Some failures are known
// only after the run, such as a violation or a finding. Then it is made again, to stop at that step.
func (j Judge) Debug(sc scenario.Scenario, at debugger.Break) *outcome.Outcome {
	stops := debugger.Stops()
	o := j.Rule(sc, AsItIs, How{breakAt: at}).Final
	if at == debugger.FirstFault && debugger.Stops() == stops && o.Failed() && o.History != nil {
		j.Experiment().Try(o.Scenario, How{breakAt: debugger.Break(failingStep(o))})
	}
	return o
}

// failingStep returns the step of the call that has failed, or else the first at the time of the failure, or the last.
func failingStep(o *outcome.Outcome) int {
	if o.Violation != nil && o.Violation.Call != nil {
		return o.Violation.Call.Step
	}
	if i := slices.IndexFunc(o.History.All, func(e history.Event) bool { return e.At >= o.At() }); i >= 0 {
		return i + 1
	}
	return o.History.Len()
}
