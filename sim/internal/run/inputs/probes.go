package inputs

import (
	"slices"

	"driftlock/sim/internal/base/savedinput"
)

// This file has the probes: calls of an action in the recovery period, which show whether the service works again.

// Result is what became of an action, as far as its calls in the history do not show that.
type Result struct {
	HasFailedDial bool

	// These describe the last call that it has given to package sim/model.
	IsDone, IsRefused, IsUnknown bool
}

// Probe returns a step that belongs to no sequence. Its arguments follow from the seed, and are never pinned.
func (s *Source) Probe(p Process, name string, round int) *Step {
	return &Step{Action: savedinput.Action{Name: name}, Process: p, Round: round, source: s, key: s.key(p.Name(), "probe "+name, round)}
}

// Finished returns the named steps that have applied and returned, in the order in which they began. The source may be nil.
func (s *Source) Finished() []*Step {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(s.begun), func(step *Step) bool { return step.Name == "" || step.IsSkipped || step.IsRunning() })
}
