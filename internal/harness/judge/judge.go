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
	"strings"
	"sync/atomic"
	"time"

	"driftlock/clock"
	"driftlock/internal/harness/aim"
	"driftlock/internal/model/alias"
	"driftlock/internal/model/callsite"
	"driftlock/internal/model/rules"
	"driftlock/internal/model/settings"
	"driftlock/internal/model/simerr"
	"driftlock/internal/overlay/hooks"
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
	BeforeRun func(scenario.Scenario) // may be nil

	// Distinguishes says that other failures are reported too, so shrinking must not turn one into another.
	Distinguishes bool

	test     Test // nil in a sweep
	options  []world.Option
	rules    rules.Rules
	code     bool // the clients run a workload, not steps
	runner   *search.Runner
	space    *space.Space   // of the Search, if there is one
	settings settings.Space // of that space
	mode     rules.Mode     // of the next run

	isWithoutFaults bool           // the run shows where the code waits anyway
	insists         bool           // the runs are about a failure that is known, so none is void
	explaining      bool           // the runs are experiments for a cause
	enoughRecovery  clock.Duration // the calm time after which the last slow recovery was over
	aimed           *aim.Search    // of the Search, once it has begun

	// The code reports these during a run.
	notes       rules.Notes
	panicked    *world.Panic
	fatal       atomic.Pointer[string] // the message of the first p.Fatalf
	misuse      atomic.Pointer[string] // why the first call could not be honoured
	lateFailure atomic.Int64           // the true time of the first p.Fatalf after the end; 0: none
	lateWrite   atomic.Bool            // the code tried to write after the end
}

// CheckOptions returns an error if an option could not be honoured.
func CheckOptions(hasWorkload bool, options []world.Option) error {
	switch {
	case slices.ContainsFunc(options, func(o world.Option) bool { return o == nil }):
		return errors.New("an option is nil")
	case world.RulesOf(options...).Invalid != nil:
		return world.RulesOf(options...).Invalid
	case !hasWorkload && len(world.RulesOf(options...).Hosts) > 0:
		return errors.New("a host needs clients with a workload, which dial it")
	case !hasWorkload && world.RulesOf(options...).Control == rules.On:
		return errors.New("simtest.Control needs a workload")
	case slices.ContainsFunc(world.RulesOf(options...).Accepted, func(a rules.Accepted) bool { return a.Name == "" }):
		return errors.New("simtest.Accept needs the name of an invariant or a check, or a part of a message of p.Fatalf")
	case hasWorkload && world.RulesOf(options...).HasWorkload:
		return errors.New("the clients have a workload, and another in the option sim.Do: " +
			"leave one out, or give single clients theirs with sim.DoAs")
	}
	return checkProgramOptions(new(world.RulesOf(options...)))
}

// checkProgramOptions checks those that make a client like a process in production.
func checkProgramOptions(r *rules.Rules) error {
	const needsMachines = `simtest.%s needs simulated machines, which "go test" does not provide: run "go tool replay test"`
	malformed := slices.IndexFunc(r.Env, func(setting string) bool { return strings.Index(setting, "=") < 1 })
	switch {
	case r.Variables != nil && !hooks.Enabled():
		return fmt.Errorf(needsMachines, "OwnVariables")
	case len(r.Aliases) > 0 && !hooks.Enabled():
		return fmt.Errorf(needsMachines, r.Aliases[0].Option())
	case len(r.Users) > 0 && !hooks.Enabled():
		return fmt.Errorf(needsMachines, "Users")
	case namesUserTwice(r):
		return errors.New("simtest.Users names its machines u1, u2 and so on, and another option has taken such a name. " +
			"Pass it once, and tell the users apart by p.Name()")
	case malformed >= 0:
		return fmt.Errorf(`simtest.Env: %q must have the form "KEY=value"`, r.Env[malformed])
	case r.Variables != nil:
		return errors.Join(r.Variables.Check(), alias.Check(r.Aliases))
	case len(r.Env) > 0:
		return errors.New("simtest.Env needs the option simtest.OwnVariables(), without which programs share the test's environment")
	}
	return alias.Check(r.Aliases)
}

func namesUserTwice(r *rules.Rules) bool {
	return slices.ContainsFunc(r.Users, func(user string) bool {
		return slices.Contains(r.Hosts[slices.Index(r.Hosts, user)+1:], user)
	})
}

// New returns a Judge whose clients run w or, if that is nil, the steps of their scenario. Test may be nil.
func New(test Test, w world.Workload, options ...world.Option) *Judge {
	j := &Judge{test: test, code: w != nil, rules: world.RulesOf(options...), options: slices.Clone(options)}
	if w != nil {
		j.options = append(j.options, world.Do(w))
	}
	onPanic := world.OnPanic(func(p world.Panic) { j.panicked = &p })
	reports := world.WithRules(func(r *rules.Rules) {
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
func (j *Judge) Try(sc scenario.Scenario) *Outcome {
	sc = j.rules.WithHosts(sc)
	if j.BeforeRun != nil {
		j.BeforeRun(sc)
	}
	j.panicked, j.notes = nil, rules.Notes{}
	j.fatal.Store(nil)
	j.misuse.Store(nil)
	j.lateFailure.Store(0)
	j.lateWrite.Store(false)
	failedBefore := j.testFailed()
	o := &Outcome{Scenario: sc}
	returned, crash := onGoroutine(func() { _, o.Err = j.runner.Run(sc) })
	hasFailed := j.insists || j.panicked != nil || j.testFailed() != failedBefore
	if errors.Is(o.Err, simerr.ErrSpinsOnMemory) && !hasFailed { // the run is void
		j.mode.Spared = append(j.mode.Spared, lastPreempted(&sc, &j.notes))
		return j.Try(sc)
	}
	if j.panicked == nil && crash != nil { // of the simulator, or of a function in an option
		o.Err = crash
	}
	o.notes, o.ownVariables = j.notes, j.rules.Variables != nil
	o.lateFailure, o.lateWrite = j.lateFailure.Load(), j.lateWrite.Load()
	if o.History = j.runner.History(); o.History != nil {
		o.Verdict = *j.runner.Check()
		o.Blamed = j.blamed(o)
		o.Lacking, o.refused = j.lacking(o.History), refusedWrites(o.History)
	}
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
	case o.Err != nil:
		o.Failure = failureOf(o.Err)
	case !returned && j.test != nil && j.test.Skipped():
		j.test.SkipNow()
	case !returned:
		o.Failure = Exited
	case !failedBefore && j.testFailed():
		o.Failure = Marked
	case !o.Blamed.OK():
		o.Failure, o.Violation = Violated, new(o.Blamed.Worst())
	default:
		return o
	}
	if o.Keep(); !j.mode.Apart { // in the control, an accepted failure still shows that the test notices
		j.dropAccepted(o)
	}
	return o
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
	case errors.Is(err, simerr.ErrLeft):
		return NeverEnds
	case errors.Is(err, world.ErrTooLong) && (hasStacks || errors.Is(err, simerr.ErrStandstill)):
		return Spins
	case errors.Is(err, world.ErrTooLong):
		return TooLong
	}
	return Unfinished
}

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
