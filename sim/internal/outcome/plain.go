package outcome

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

// A Tester runs and checks one scenario after another, and keeps its memory. Only one goroutine may use
// it at a time. Close it when you don't need it any more.
type Tester struct {
	*world.Runner
	checker verdict.Checker
}

// NewTester returns a Tester whose runs have these options.
func NewTester(opts ...world.Option) *Tester { return &Tester{Runner: world.NewRunner(opts...)} }

// Check checks the history of the last run. The verdict is valid until the next call.
func (r *Tester) Check() *verdict.Verdict { return r.checker.Check(r.History()) }
