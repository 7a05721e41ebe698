package judge

import (
	"slices"
	"sync/atomic"

	"driftlock/clock"
	"driftlock/sim/internal/coverage"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/report/progress"
	"driftlock/sim/internal/run/config"
	"driftlock/sim/internal/run/notes"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/scenario"
)

// A T is the *testing.T that the code may use.
type T interface {
	Failed() bool
	Skipped() bool
	SkipNow()
}

// A Case is what a judge is for. It holds for all runs of that judge.
type Case struct {
	Test     T              // nil in a sweep
	Workload world.Workload // nil: the clients do the steps of their scenario
	Options  []world.Option
	Anew     Anew // nil: all runs use Workload and Options

	// CauseOf returns the cause of a failure, from experiments with the judge that it is given. It may be nil only if no option
	// accepts a failure by its cause. Package advise has the function, and lies above this package.
	CauseOf func(Judge, How, *outcome.Outcome) string
}

// A Judge runs one scenario after another with the same code. Copy it to set its fields for a part of a test. All copies
// share one runner, so only one goroutine may use them at a time.
type Judge struct {
	Watch    Watch
	Progress *progress.Meter // may be nil

	// SharesState says that each run may add to variables which the test reads. Rule then makes fewer reruns.
	SharesState bool

	// Unfiltered says that a property may not drop a rerun by rejecting its scenario: see Rerun.
	Unfiltered bool

	// Account gets the failed runs and the warnings. If it is nil, the runs are experiments: they count for no verdict, and
	// the judge looks for no new findings in them.
	Account *coverage.Account

	*runner
	*lessons
	searched *searchedSpace // never nil
}

// A runner is what the copies of a Judge share. It has no setting.
type runner struct {
	// These never change.
	test        T
	config      config.Config // what the options say
	hasWorkload bool
	causeOf     func(Judge, How, *outcome.Outcome) string
	anew        Anew

	simulator *outcome.Tester
	runs      int
	dropped   int
	inFlight  inFlight
}

// lessons are what the runs so far have shown about the code. No lesson is ever taken back. The copies of a Judge share
// them, but for Preview.
type lessons struct {
	detected
	cost             int            // see Judge.Cost
	spared           []string       // functions in which a preemption has twice let another goroutine spin
	enoughRecovery   clock.Duration // the recovery period after which the last slow recovery was over
	clockExperiments int            // how often blameMixedClocks has found nothing
	hasReportedLoop  bool           // Watch.OnBusyLoop has been called
	checksWork       bool           // some run has got to a mark or to p.Assert

	// reportedFindings has the signature of each finding that has become a warning or a reported failure.
	reportedFindings map[string]bool

	// vanished has how often a finding has vanished in a longer run. A count ends at mostVanished.
	vanished map[findingKey]int
}

func newLessons() *lessons {
	return &lessons{
		detected:         detected{createdPaths{}, leaseKeys{}, guardedWork{}, endlessPiles{}},
		reportedFindings: map[string]bool{}, vanished: map[findingKey]int{},
	}
}

// inFlight is the memory through which the simulator and the judge talk during one run. Each run begins by overwriting all of it.
type inFlight struct {
	mode          config.Mode
	isInterrupted atomic.Pointer[func() bool] // a goroutine outside the run calls it

	notes    notes.Notes
	alarms   notes.Alarms
	panicked *world.Panic
}

// New returns a Judge with an account of its own. Close it, or one of its copies.
func New(c Case) Judge {
	r := &runner{test: c.Test, causeOf: c.CauseOf, anew: c.Anew, hasWorkload: c.Workload != nil, config: world.RulesOf(c.Options...)}
	r.load(c.Workload, c.Options)
	return Judge{Account: new(coverage.Account), runner: r, lessons: newLessons(), searched: new(searchedSpace)}
}

// load makes the simulator for some code.
func (r *runner) load(w world.Workload, opts []world.Option) {
	if w != nil {
		opts = append(slices.Clip(opts), world.Do(w))
	}
	r.simulator = outcome.NewTester(slices.Concat(opts, r.inFlight.options(r.config.Variables))...)
}

// options connect the simulator to f.
func (f *inFlight) options(variables config.Variables) []world.Option {
	onPanic := world.OnPanic(func(p world.Panic) { f.panicked = &p })
	reports := world.WithRules(func(c *config.Config) {
		c.Mode, c.Output.Notes, c.Output.Alarms, c.Variables = &f.mode, &f.notes, &f.alarms, variables
		c.IsInterrupted = func() bool { return (*f.isInterrupted.Load())() }
	})
	return []world.Option{onPanic, reports}
}

// begin forgets the last run.
func (f *inFlight) begin(mode config.Mode, sparesTest bool, isInterrupted func() bool) {
	f.mode = mode
	f.isInterrupted.Store(&isInterrupted)
	f.notes = notes.Notes{SparesTest: sparesTest}
	f.panicked = nil
	f.alarms.Reset()
}

// Close frees what the judge and its copies keep between runs.
func (r *runner) Close() { r.simulator.Close() }

// Config returns what the options of the test say. The caller must not change it.
func (r *runner) Config() *config.Config { return &r.config }

// HasWorkload reports whether the clients run code, and not the steps of their scenario.
func (r *runner) HasWorkload() bool { return r.hasWorkload }

// RunsSteps reports whether all clients do the steps of their scenario with the simulator's own lock.
func (r *runner) RunsSteps() bool { return r.simulator.Steps() }

// CheckedWith returns the user's code and options with which the runs are made.
func (r *runner) CheckedWith() scenario.CheckedWith { return r.simulator.Setup().CheckedWith }

// Runs returns how often the judge and its copies have run the code.
func (r *runner) Runs() int { return r.runs }

// Dropped returns how many of those runs a property has dropped.
func (r *runner) Dropped() int { return r.dropped }

// Cost returns what all runs so far have cost, in events. Unlike time, that is the same on each computer.
func (l *lessons) Cost() int { return l.cost }

// NoteChecksWork informs the judge that runs of another judge have got to a mark or to p.Assert.
func (l *lessons) NoteChecksWork() { l.checksWork = true }

// Allows reports whether the test has allowed a warning, whatever it is about.
func (r *runner) Allows(w rules.Warning) bool { return r.config.AllowedWarnings.Cover(w, "") }

// Test returns what package coverage must know about the test.
func (j Judge) Test() coverage.Test {
	t := coverage.Test{Config: &j.config, HasWorkload: j.hasWorkload}
	if j.searched.isSet {
		t.Space = &j.searched.settings
	}
	return t
}

// A Watch follows the runs of a judge. Each function may be nil.
type Watch struct {
	BeforeRun func(scenario.Scenario)

	// IsInterrupted is asked before each run, and from another goroutine during it. True fails the run as Interrupted.
	IsInterrupted func() bool

	// OnBusyLoop is called for the first run that has a busy loop.
	OnBusyLoop func(text string)
}

// IsInterrupted reports whether the judge's Watch has ended its runs.
func (j Judge) IsInterrupted() bool { return j.Watch.IsInterrupted != nil && j.Watch.IsInterrupted() }

// A searchedSpace is what a judge knows about the search that it serves. Outside of a search it is the zero value.
type searchedSpace struct {
	isSet    bool
	space    space.Space
	settings space.Settings // of that space
}

// InSpace returns a judge for the search of a space.
func (j Judge) InSpace(sp space.Space) Judge {
	j.searched = &searchedSpace{true, sp, sp.Settings()}
	return j
}

// Space returns the space of the search. Outside of a search it returns the zero value.
func (j Judge) Space() space.Space { return j.searched.space }

// SpaceSettings returns what the user has set on that space.
func (j Judge) SpaceSettings() space.Settings { return j.searched.settings }

// Experiment returns a copy without an account.
func (j Judge) Experiment() Judge {
	j.Account = nil
	return j
}

// Preview is Experiment for runs that are made before their turn. No other judge learns from them, or counts their cost.
func (j Judge) Preview() Judge {
	own := newLessons()
	own.spared, own.enoughRecovery, own.hasReportedLoop = slices.Clip(j.spared), j.enoughRecovery, true
	j.lessons = own
	return j.Experiment()
}
