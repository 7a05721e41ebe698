// Package judge runs a scenario with a test's code, and decides what that shows. simtest.Check, Run and Replay and
// every sweep go through it, so they cannot disagree.
//
// [Judge.Try] makes one run. [Judge.Judge] adds the reruns that it calls for, from the list in reruns.go.
// [Evidence.Inconclusive] decides whether runs that passed have shown anything. A [Search] judges the runs of package
// aim, draws scenarios that fit the code, and runs the negative control. [Judge.Diagnose]
// shrinks and explains a failure.
package judge

import (
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"sync/atomic"
	"time"

	"driftlock/clock"
	"driftlock/internal/harness/aim"
	"driftlock/internal/harness/ledger"
	"driftlock/internal/harness/progress"
	"driftlock/internal/simdata/callsite"
	"driftlock/internal/simdata/config"
	"driftlock/internal/simdata/notes"
	"driftlock/internal/simdata/rules"
	"driftlock/internal/simdata/settings"
	"driftlock/internal/simdata/simerr"
	"driftlock/sim/history"
	"driftlock/sim/scenario"
	"driftlock/sim/search"
	"driftlock/sim/space"
	"driftlock/sim/world"
)

// A Test is the *testing.T that the code may use.
type Test interface {
	Failed() bool
	Skipped() bool
	SkipNow()
}

// A Judge runs one scenario after another with the same code. Only one goroutine may use it at a time.
type Judge struct {
	Sequences Sequences

	// leaseKeys has, by the family of marked work, those of the keys that its client has had at each of its marks without faults.
	leaseKeys map[string][]string

	mayFail bool // the runs are experiments, in which t.Errorf should not fail the test

	BeforeRun func(scenario.Scenario) // may be nil

	// IsInterrupted, unless nil, is asked before each run, and now and then during it. True fails the run as Interrupted.
	IsInterrupted func() bool

	// Progress, unless nil, is told of each run.
	Progress *progress.Meter

	// OnBusyLoop, unless nil, is told of the first run that has one.
	OnBusyLoop func(text string)

	// Gate is the test's. With rules.FullGate, a finding fails its run.
	Gate rules.Gate

	// ShowsRun is the command that repeats the search with that gate, or "".
	ShowsRun string

	// Work is what the runs so far have cost, in events. Unlike time, it is the same on each computer.
	Work int

	// Distinguishes says that other failures are reported too, so shrinking must not turn one into another.
	Distinguishes bool

	test     Test // nil in a sweep
	options  []world.Option
	rules    config.Config
	code     bool // the clients run a workload, not steps
	runner   *search.Runner
	space    *space.Space   // of the Search, if there is one
	settings settings.Space // of that space
	mode     config.Mode    // of the next run

	failedRuns   *FailedRuns     // in which the next run is counted
	createdPaths map[string]bool // the real paths that runs have created; false for a folder with another such path in it

	isWithoutFaults bool           // the run shows where the code waits anyway
	insists         bool           // the runs are about a failure that is known, so none is void
	explaining      bool           // the runs are experiments for a cause
	enoughRecovery  clock.Duration // the calm time after which the last slow recovery was over
	aimed           *aim.Search    // of the Search, once it has begun

	onlyMeasures bool           // see Search.Measure
	doubted      map[string]int // see heed
	found        Warnings       // for findings, until the coverage takes them

	margins *ledger.Ledger // see measureForAdvice

	// The code reports these during a run.
	notes       notes.Notes
	panicked    *world.Panic
	fatal       atomic.Pointer[string] // the message of the first p.Fatalf
	misuse      atomic.Pointer[string] // why the first call could not be honoured
	lateFailure atomic.Int64           // the true time of the first p.Fatalf after the end; 0: none
	lateWrite   atomic.Bool            // the code tried to write after the end
}

// New returns a Judge whose clients run w or, if that is nil, the steps of their scenario. Test may be nil.
func New(test Test, w world.Workload, options ...world.Option) *Judge {
	j := &Judge{test: test, code: w != nil, rules: world.RulesOf(options...), options: slices.Clone(options)}
	j.failedRuns, j.createdPaths = new(FailedRuns), map[string]bool{}
	j.options = append(j.options, world.WithRules(func(r *config.Config) { r.IsInterrupted = j.isInterrupted }))
	if w != nil {
		j.options = append(j.options, world.Do(w))
	}
	onPanic := world.OnPanic(func(p world.Panic) { j.panicked = &p })
	reports := world.WithRules(func(r *config.Config) {
		r.Mode, r.Notes, r.Variables = &j.mode, &j.notes, j.rules.Variables
		r.OnFatalf = func(message string) { j.fatal.CompareAndSwap(nil, &message) }
		r.OnMisuse = func(message string) { j.misuse.CompareAndSwap(nil, &message) }
		r.OnLateFailure = func(at time.Duration) { j.lateFailure.CompareAndSwap(0, int64(at)) }
		r.OnLateWrite = func() { j.lateWrite.Store(true) }
	})
	j.runner = search.NewRunner(append(slices.Clip(j.options), onPanic, reports)...)
	return j
}

// Close frees what the Judge keeps between runs.
func (j *Judge) Close() { j.runner.Close() }

// Inspect is Try for a report. The history also says what was left in Redis, and where the code waited.
func (j *Judge) Inspect(sc scenario.Scenario) *Outcome {
	j.mode.Inspect = true
	defer func() { j.mode.Inspect = false }()
	return j.Try(sc)
}

// Try runs a scenario once. If it passes, the outcome is valid until the next run: see [Outcome.Keep].
//
// A run that real time has voided is made again, because the computer may have stalled. If that run is void too, a goroutine
// spins, and the function of the last preemption is spared from then on.
func (j *Judge) Try(sc scenario.Scenario) *Outcome {
	sc = j.rules.WithHosts(sc)
	o := j.tryOnce(sc)
	for voids := 0; o.isVoid && !j.insists; voids++ {
		j.excuse(o, rules.RealTime)
		if voids > 0 {
			j.mode.Spared = append(j.mode.Spared, lastPreempted(&sc, &o.notes))
		}
		o = j.tryOnce(sc)
	}
	return o
}

// tryOnce makes a run, and counts it.
func (j *Judge) tryOnce(sc scenario.Scenario) *Outcome {
	o := j.run(sc)
	j.Work += j.workOf(o)
	j.notePaths(o)
	o.loop = busyLoop(o)
	if o.loop != "" && j.OnBusyLoop != nil {
		j.OnBusyLoop(o.loop)
		j.OnBusyLoop = nil
	}
	if !o.Failed() {
		return o
	}
	o.Keep()
	o.noteClues()
	o.unsettled = 1
	j.failedRuns.All++
	if !j.mode.Apart { // in the control, an accepted failure still shows that the test notices
		j.dropAccepted(o)
	}
	if !o.Failed() && o.cut != nil { // the rest of the run is still unknown
		o.failBy(o.cut)
	}
	if !o.Failed() {
		j.failedRuns.Accepted += o.settle()
	}
	return o
}

// workOf returns the cost of a run. To begin and end a run counts as some events, and to start an application or reset a
// database as many.
func (j *Judge) workOf(o *Outcome) int {
	const ofRun, ofApplication, stepsPerEvent = 300, 3000, 20
	switch {
	case o.History == nil:
		return ofRun
	case j.runner.Steps():
		return o.History.Len() / stepsPerEvent
	case j.rules.Variables != nil || len(j.rules.Stores) > 0 || o.notes.Loop != nil:
		return ofApplication + o.History.Len()
	}
	wakeups := 0 // code that only sleeps and computes has no events
	for _, instants := range o.notes.Wakeups {
		wakeups += len(instants)
	}
	return ofRun + o.History.Len() + wakeups
}

// run makes a run, and says how it has failed.
func (j *Judge) run(sc scenario.Scenario) *Outcome {
	o := &Outcome{Scenario: sc}
	if j.isInterrupted() {
		o.Failure, o.Err = Interrupted, simerr.ErrInterrupted
		return o
	}
	if j.BeforeRun != nil {
		j.BeforeRun(sc)
	}
	j.panicked, j.notes = nil, notes.Notes{SparesTest: j.mayFail || j.wouldExcuseSilence(&sc)}
	j.fatal.Store(nil)
	j.misuse.Store(nil)
	j.lateFailure.Store(0)
	j.lateWrite.Store(false)
	failedBefore := j.testFailed()
	j.mode.Gauge = j.Progress.BeginRun(&sc)
	returned, crash := onGoroutine(func() { _, o.Err = j.runner.Run(sc) })
	j.Progress.EndRun(j.runner.History())
	if j.panicked == nil && crash != nil { // of the simulator, or of a function in an option
		o.Err = crash
	}
	o.notes.Sharing, o.ownVariables = j.notes.Sharing, j.rules.Variables != nil
	o.lateFailure, o.lateWrite = j.lateFailure.Load(), j.lateWrite.Load()
	if o.History = j.runner.History(); o.History != nil { // a run that was given up may still write to its notes
		o.notes, o.Verdict = j.notes, *j.runner.Check()
		o.Blamed = j.blamed(o)
		o.Lacking, o.refused = j.lacking(o.History), refusedWrites(o.History)
	}
	isMarked := !failedBefore && j.testFailed()
	switch {
	case j.misuse.Load() != nil:
		o.Failure, o.Err = Misused, errors.New(*j.misuse.Load())
	case len(o.Lacking) > 0: // whatever else went wrong may follow from that
		o.Failure = Unsimulated
	case j.panicked != nil:
		o.Failure, o.Panic = Panicked, j.panicked
		if message := j.fatal.Load(); message != nil && o.Panic.Value == *message {
			o.Failure = Fatal
		} else if _, ok := o.Panic.Value.(simerr.Exit); ok {
			o.Failure = Quit
		}
	case o.isCutByRealTime() && !o.Blamed.OK():
		o.cut = o.Err
		o.judgeTheRest()
	case o.Err != nil:
		o.failBy(o.Err)
		o.isVoid = o.isVoid && !isMarked
	case !returned && j.test != nil && j.test.Skipped():
		j.test.SkipNow()
	case o.notes.WouldFailTest:
		o.Failure = Marked
	case !returned:
		o.Failure = Exited
	case isMarked:
		o.Failure = Marked
	default:
		o.judgeTheRest()
		j.failByFinding(o)
	}
	return o
}

// failBy lets a run fail by the error with which it has ended.
func (o *Outcome) failBy(err error) {
	o.Failure, o.Err = failureOf(err), err
	o.isVoid = errors.Is(err, simerr.ErrSpinsOnMemory) && o.History != nil
}

// isCutByRealTime reports whether a run has ended early for a reason that its scenario does not decide.
func (o *Outcome) isCutByRealTime() bool {
	return errors.Is(o.Err, simerr.ErrSpinsOnMemory) || errors.Is(o.Err, simerr.ErrInterrupted)
}

// insist keeps runs from being void until the result is called. Otherwise a machine that stalls could make a failure pass.
func (j *Judge) insist() (end func()) {
	before := j.insists
	j.insists = true
	return func() { j.insists = before }
}

// failureOf returns the kind of failure of a run that has ended with an error.
func failureOf(err error) Failure {
	_, hasStacks := errors.AsType[*callsite.StackError](err)
	switch {
	case errors.Is(err, simerr.ErrInterrupted):
		return Interrupted
	case errors.Is(err, simerr.ErrLeft):
		return NeverEnds
	case errors.Is(err, world.ErrTooLong) && (hasStacks || errors.Is(err, simerr.ErrStandstill)):
		return Spins
	case errors.Is(err, world.ErrTooLong):
		return TooLong
	}
	return Unfinished
}

func (j *Judge) isInterrupted() bool { return j.IsInterrupted != nil && j.IsInterrupted() }

func (j *Judge) testFailed() bool { return j.test != nil && j.test.Failed() }

// lacking returns what the code needs of Redis and the servers lack, unless the test allows it.
func (j *Judge) lacking(h *history.History) (names []string) {
	for _, gap := range h.Gaps {
		if gap.Kind == history.Unsimulated && !j.rules.Allows(gap.Name) && !slices.Contains(names, gap.Name) {
			names = append(names, gap.Name)
		}
	}
	return names
}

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

// Products returns that of each store, by its host.
func (j *Judge) Products() map[string]string { return j.rules.Products() }

// tryWithoutHarm is Try for a run whose failure does not count.
func (j *Judge) tryWithoutHarm(sc scenario.Scenario) *Outcome {
	j.mayFail = true
	defer func() { j.mayFail = false }()
	return j.Try(sc)
}
