package shrink

import (
	"slices"

	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

// A smaller scenario may violate the same invariant for another reason than the original, and its report would then
// mislead. Say a bug starves a client, in a run with three servers of which one stays down. Shrinking removes one of the
// two that work. The client still starves, but now it would with any lock, because no quorum is left. This file
// recognizes such results, so that the shrinker can reject the edit.

// isArtifact reports whether the edits themselves may have caused the violation of a smaller run. They may have ended the
// run too early, given the violation an excuse, kept the servers from recovering, or changed a TTL that the code goes on
// using.
func isArtifact(o, small *outcome.Outcome) bool {
	if o.Violation == nil {
		return false
	}
	keep := o.Violation.Invariant
	isBug := slices.ContainsFunc(o.Blamed.Bugs(), func(x invariants.Violation) bool { return x.Invariant == keep })
	showsInTime := func(o *outcome.Outcome) bool {
		return slices.ContainsFunc(o.Blamed.Violations, func(x invariants.Violation) bool {
			return x.Invariant == keep && !(isBug && o.Blamed.IsExcused(x)) && x.End() <= int64(o.Scenario.Until)
		})
	}
	isNewlyExcused := func(x invariants.Violation) bool {
		wasExcused := func(y invariants.Violation) bool { return y.Excused && y.Invariant == x.Invariant }
		return x.Excused && !slices.ContainsFunc(o.Blamed.Violations, wasExcused)
	}
	switch {
	case showsInTime(o) && !showsInTime(small), slices.ContainsFunc(small.Blamed.Violations, isNewlyExcused):
		return true
	case keep == scenario.Starvation && heals(&o.Scenario) && !heals(&small.Scenario):
		return true
	}
	return !o.RunsSteps && o.UsesTTL(o.Scenario) && !small.UsesTTL(small.Scenario)
}

// heals reports whether a quorum of nodes works and can be reached when a client must get the lock.
func heals(s *scenario.Scenario) bool {
	if s.Live == nil {
		return false
	}
	well := 0
	for _, n := range s.Nodes {
		broken := func(f scenario.Fault) bool {
			return f.On == n.Name && (f.At+f.For > s.Live.From || f.Kind == fault.Crash && f.For == 0)
		}
		cutOff := func(c network.Cut) bool {
			return (c.For == 0 || c.At+c.For > s.Live.From) && slices.Contains(slices.Concat(c.From, c.To), n.Name)
		}
		if !slices.ContainsFunc(s.Faults, broken) && !slices.ContainsFunc(s.Network.Cuts, cutOff) {
			well++
		}
	}
	return well > len(s.Nodes)/2
}

// IsHarder reports whether a scenario breaks an assumption of a lock that another meets.
func IsHarder(sc, than scenario.Scenario) bool {
	unmet := invariants.Assumptions(&than)
	return slices.ContainsFunc(invariants.Assumptions(&sc), func(a invariants.Assumption) bool { return !slices.Contains(unmet, a) })
}
