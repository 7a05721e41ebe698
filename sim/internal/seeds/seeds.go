// Package seeds runs the scenarios of a space, seed by seed, until one violates an invariant.
package seeds

import (
	"cmp"
	"context"
	"iter"
	"math"

	"driftlock/internal/job"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/internal/space"
	"driftlock/sim/internal/verdict"
	"driftlock/sim/scenario"
)

// A Scan is documented as sim.Search.
type Scan struct {
	Space space.Space
	First uint64             // the first seed
	Seeds uint64             // how many; 0: no limit
	Jobs  int                // how many run at the same time; 0: one for each processor
	Bugs  bool               // ignore violations that no lock can prevent
	On    func(seeds uint64) // called now and then with how many have run, by the goroutine that ranges over Run
}

// A Break is a seed that violated an invariant, or that could not be run.
type Break struct {
	Seed      uint64
	Scenario  scenario.Scenario
	Violation verdict.Violation // the worst
	Err       error             // not nil: the run failed, for example with ErrStuck
}

// Run yields violations in the order of their seeds, so a search finds the same with any number of
// jobs. It ends after the last seed, after a Break with Err, or when ctx ends. It passes on a panic
// of a workload.
func (s Scan) Run(ctx context.Context, opts ...world.Option) iter.Seq[Break] {
	if err := s.Space.Check(); err != nil {
		panic("sim: " + err.Error())
	}
	newWorker := func() job.Worker[*Break] { return worker{outcome.NewTester(opts...), s} }
	return func(yield func(Break) bool) {
		var done uint64
		for found := range job.Parallel(ctx, s.Jobs, 0, cmp.Or(s.Seeds, math.MaxUint64), newWorker) {
			if ctx.Err() != nil {
				return
			}
			if found != nil && (!yield(*found) || found.Err != nil) {
				return
			}
			done++
			if s.On != nil && (done%job.Wave == 0 || done == s.Seeds) {
				s.On(done)
			}
		}
	}
}

// A worker runs seeds of a search.
type worker struct {
	*outcome.Tester
	search Scan
}

// Do returns what the nth seed violates, or nil.
func (w worker) Do(n uint64) (found *Break, last bool) {
	seed := w.search.First + n
	sc := space.Generate(w.search.Space, seed)
	if _, err := w.Run(sc); err != nil {
		return &Break{Seed: seed, Scenario: sc, Err: err}, true
	}
	v := w.Check()
	excused := w.search.Bugs && len(v.Bugs()) == 0
	if v.OK() || excused {
		return nil, false
	}
	return &Break{Seed: seed, Scenario: sc, Violation: v.Worst()}, false
}
