package coverage

import (
	"errors"
	"fmt"

	"driftlock/sim/internal/run/rules"
)

// A test in which no run has failed still fails if its runs can't support a pass. This file returns that failure, such as:
//
//	no lock was granted in 100 scenarios (drawn by rapid), so the test is inconclusive. No call of Acquire has returned.

// Err returns why the scenarios are no evidence, or nil. Source says where they came from.
func (c *Coverage) Err(source string) error {
	err := c.lackOfEvidence(source)
	if cuts := c.Cuts(); err != nil && len(cuts) > 0 {
		return fmt.Errorf("%w\n%v", err, cuts)
	}
	return err
}

// Cuts returns the warnings that say that time has cut the search, and why it was slow. They also belong to a failure.
func (c *Coverage) Cuts() Warnings {
	return c.warningsNamed(rules.TimeCut, rules.BudgetCut, rules.BusyLoop)
}

func (c *Coverage) lackOfEvidence(source string) error {
	if c.Runs == 0 && !c.HasFewCases {
		return errors.New("no scenario ran and was checked, so the test is inconclusive: ask for more with -rapid.checks")
	}
	if s := c.Inconclusive(CodeIsCorrect); s != nil && !c.HasFewCases {
		return s.Err(c.Runs, source)
	}
	if err := c.unreachedError(source); err != nil {
		return err
	}
	return c.MarginError()
}
