package search

import (
	"fmt"
	"slices"

	"driftlock/sim/internal/coverage"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/scenario"
)

// This file finds work that only the first run does, as when a package variable remembers that it is done. All later runs agree
// with each other then, and no fault ever meets that work.

// A firstRun is what a search remembers of its first run.
type firstRun struct {
	scenario scenario.Scenario
	work     []string // the name patterns of its marked work
	unique   []string // those that no later run has had so far
}

// workOf returns the name patterns of the work that a run has marked, sorted.
func workOf(o *outcome.Outcome) (patterns []string) {
	if o.History == nil {
		return nil
	}
	for _, mark := range o.Marks() {
		patterns = append(patterns, target.NamePattern(mark.Name))
	}
	slices.Sort(patterns)
	return slices.Compact(patterns)
}

// compareWithFirst remembers the first run, and notes which of its work a later one has done too.
func (s *Search) compareWithFirst(o *outcome.Outcome) {
	switch first := s.firstRun; {
	case first == nil:
		work := workOf(o)
		s.firstRun = &firstRun{scenario: o.Scenario.Clone(), work: work, unique: slices.Clone(work)}
	case len(first.unique) > 0:
		work := workOf(o)
		first.unique = slices.DeleteFunc(first.unique, func(pattern string) bool { return slices.Contains(work, pattern) })
	}
}

// repeatFirst makes the first run again if it alone has done some work, and fails the test if that work is gone.
func (s *Search) repeatFirst() {
	first := s.firstRun
	if first == nil || len(first.unique) == 0 {
		return
	}
	again := s.try(first.scenario)
	s.compareWithFirst(again)
	isRenamed := slices.ContainsFunc(workOf(again), func(pattern string) bool { return !slices.Contains(first.work, pattern) })
	if again.Failed() || isRenamed || len(first.unique) == 0 {
		return
	}
	text := fmt.Sprintf("Only the first run did the work %q, and a repetition of that run did not, so no fault has met it. Some state "+
		"outlives a run, such as a package variable or a sync.Once. Create it in the workload or with sim.Shared, or pass the "+
		"option simtest.OwnVariables.", first.unique[0])
	s.Coverage.Warn(coverage.Warning{Name: rules.SharedVariables, About: first.unique[0], Text: text})
}
