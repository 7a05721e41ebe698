package sweep

import (
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"driftlock/internal/job"
	"driftlock/internal/parallel"
	"driftlock/internal/shell"
	"driftlock/internal/unsimulated"
	"driftlock/sim/scenario"
	"driftlock/sim/search"
	"driftlock/sim/tune/grid"
	"driftlock/sim/verdict"
	"driftlock/sim/world"
)

// A Record is the state of one shard of a sweep.
type Record = job.Record[Plan, Result]

// A Sweep is a plan, and the user's code if there is any.
type Sweep struct {
	Plan
	Jobs int

	Workload func(*world.Process, Setting)     // nil: the clients do what Hold says
	Edit     func(*scenario.Scenario, Setting) // may be nil
	Scale    func(Setting) time.Duration       // how long a turn of the workload takes; nil: a TTL
	Options  []world.Option
	Program  string // the command that runs this code; "" if there is none
}

// Run adds the runs of a shard that result still lacks, until ctx ends, and calls each after every
// run. It goes through all cells with one seed before it takes the next, so a sweep that is stopped
// has a whole grid with fewer runs.
func (s *Sweep) Run(ctx context.Context, shard job.Shard, result *Result, each func() error) error {
	if err := s.runnable(); err != nil {
		return err
	}
	end := s.Total(shard)
	if s.Runs == 0 {
		end = math.MaxUint64
	}
	newWorker := func() parallel.Worker[outcome] { return s.newWorker(shard) }
	for o := range parallel.Ordered(ctx, s.Jobs, result.Done, end, newWorker) {
		if o.err != nil {
			return o.err
		}
		result.cell(o.cell).add(&o.tally)
		result.Done++
		result.Violations += uint64(o.tally.Violations)
		if err := each(); err != nil {
			return err
		}
	}
	return nil
}

// runnable returns an error unless at least one cell has valid settings.
func (s *Sweep) runnable() (err error) {
	for cell := range s.Cells() {
		if err = valid(s.scenario(s.Setting(cell), s.Seed)); err == nil {
			return nil
		}
	}
	return fmt.Errorf("no cell can run: %w", err)
}

func valid(sc scenario.Scenario) error {
	if sc.Lock.Trust(sc.Lock.TTL) <= 0 {
		return fmt.Errorf("the drift factor and the buffer leave nothing of a TTL of %v", sc.Lock.TTL)
	}
	return sc.Check()
}

// An outcome is what came of one run.
type outcome struct {
	cell  int
	tally Tally
	err   error
}

type worker struct {
	*search.Runner
	sweep   *Sweep
	shard   job.Shard
	setting Setting      // of the current run
	failure *world.Panic // of the current run
}

func (s *Sweep) newWorker(shard job.Shard) *worker {
	w := &worker{sweep: s, shard: shard}
	options := append(slices.Clone(s.Options), world.OnPanic(func(p world.Panic) { w.failure = &p }))
	if s.Workload != nil {
		options = append(options, world.Do(func(p *world.Process) { s.Workload(p, w.setting) }))
	}
	w.Runner = search.NewRunner(options...)
	return w
}

// Do implements parallel.Worker.
func (w *worker) Do(run uint64) (o outcome, last bool) {
	cells := uint64(w.sweep.Cells())
	o.cell = int(run % cells)
	o.tally, o.err = w.measure(o.cell, w.sweep.Seed+w.shard.Offset(run/cells))
	return o, o.err != nil
}

// failed stands for the invariant if a workload calls Fatalf or panics.
const failed = "failed"

// measure runs a seed in a cell.
func (w *worker) measure(cell int, seed uint64) (Tally, error) {
	w.setting = w.sweep.Setting(cell)
	sc := w.sweep.scenario(w.setting, seed)
	if err := valid(sc); err != nil {
		return Tally{Obstacle: err.Error()}, nil
	}
	v, err := w.judge(sc)
	if err != nil {
		return Tally{}, fmt.Errorf("%w\nReplay: %s", err, w.sweep.replayCommand(w.setting, seed))
	}
	tally := observe(w.History(), v, w.setting[Drift])
	if w.sweep.Workload != nil && w.failure == nil && cutShort(w.History(), v) {
		tally.CutShort = 1
	}
	for _, name := range unsimulated.In(w.History()) {
		if !unsimulated.Allowed(name, world.RulesOf(w.sweep.Options...).Allowed) {
			tally.Obstacle = "the simulated Redis lacks " + name + " (see simtest.AllowCommands)"
		}
	}
	if v.OK() && w.failure == nil {
		return tally, nil
	}
	first := grid.Violation{Seed: seed, Scenario: sc, Command: w.sweep.replayCommand(w.setting, seed)}
	if w.failure != nil {
		first.Invariant, first.Text = failed, fmt.Sprint(w.failure.Value)
	} else {
		worst := v.Worst()
		first.Invariant, first.Text = worst.Invariant.String(), worst.Text
	}
	tally.Violations, tally.First = 1, &first
	return tally, nil
}

// A Misuse is a panic that ends the sweep, instead of counting as a violation.
type Misuse string

func (m Misuse) Error() string { return string(m) }

// judge runs and checks a scenario. A failure of the workload is a result, and is left in w.failure.
func (w *worker) judge(sc scenario.Scenario) (v *verdict.Verdict, err error) {
	w.failure = nil
	defer func() {
		if w.failure == nil {
			return
		}
		if misuse, ok := recover().(Misuse); ok {
			err = misuse
		}
		if err == nil {
			v = w.Check()
		}
	}()
	if _, err := w.Run(sc); err != nil {
		return nil, err
	}
	return w.Check(), nil
}

// replayCommand returns the command that repeats one run.
func (s *Sweep) replayCommand(setting Setting, seed uint64) string {
	address := shell.Quote(s.address(setting, seed))
	if s.Program == "" {
		return "replay run " + address
	}
	return ReplayVariable + "=" + address + " " + s.Program
}
