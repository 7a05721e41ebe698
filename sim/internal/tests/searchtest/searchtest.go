// Package searchtest runs the search of simtest.Check for tests, and stops it early. It has no phases of its own.
package searchtest

import (
	"context"

	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/search"
)

// Aim returns the first failure of a search that ends after its aimed runs and one random scenario, or nil.
func Aim(s *search.Search) *outcome.Outcome { return AimWhile(s, func() bool { return true }) }

// AimWhile is Aim, but it also ends once goOn returns false.
func AimWhile(s *search.Search, goOn func() bool) *outcome.Outcome {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	poll := func() {
		if s.Coverage.Runs > 0 || !goOn() {
			cancel()
		}
	}
	for found := range s.Failures(polled{ctx, poll}, Budget(1)) {
		return found.Outcome
	}
	return nil
}

// Budget returns the budget of a search with all aimed runs, and then some random scenarios. As under -short, none of those
// is also run before the margins.
func Budget(scenarios int) search.Budget {
	return search.NewBudget(search.BudgetOptions{Count: scenarios, HasCount: true, IsShort: true})
}

// A polled context calls a function, which may cancel it, whenever the search asks whether to go on.
type polled struct {
	context.Context
	poll func()
}

func (c polled) Err() error {
	if c.Context.Err() == nil {
		c.poll()
	}
	return c.Context.Err()
}
