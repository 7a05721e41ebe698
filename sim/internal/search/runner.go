package search

import (
	"driftlock/sim/internal/run/world"
	"driftlock/sim/internal/verdict"
	"driftlock/sim/scenario"
)

// Test runs a scenario and checks its history.
func Test(sc scenario.Scenario, opts ...world.Option) (verdict.Verdict, error) {
	h, err := world.Run(sc, opts...)
	if err != nil {
		return verdict.Verdict{}, err
	}
	return verdict.Check(h), nil
}

// A Runner runs and checks one scenario after another, and keeps its memory. Only one goroutine may use
// it at a time. Close it when you don't need it any more.
type Runner struct {
	*world.Runner
	checker verdict.Checker
}

// NewRunner returns a Runner whose runs have these options.
func NewRunner(opts ...world.Option) *Runner { return &Runner{Runner: world.NewRunner(opts...)} }

// Check checks the history of the last run. The verdict is valid until the next call.
func (r *Runner) Check() *verdict.Verdict { return r.checker.Check(r.History()) }
