package shrink

import (
	"slices"

	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/verdict"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

// keepsViolation reports whether a smaller run has the violation of o, and is no harder on a lock. So a bug stays a bug.
func keepsViolation(o, small *outcome.Outcome) bool {
	keep, was, now := o.Violation.Invariant, &o.Blamed, &small.Blamed
	isSame := func(x verdict.Violation) bool { return x.Invariant == keep }
	isBug := slices.ContainsFunc(was.Bugs(), isSame)
	shows := func(o *outcome.Outcome, inTime bool) bool {
		return slices.ContainsFunc(o.Blamed.Violations, func(x verdict.Violation) bool {
			return isSame(x) && !(isBug && o.Blamed.IsExcused(x)) && !(inTime && x.End() > int64(o.Scenario.Until))
		})
	}
	newlyUnmet := func(u verdict.Assumption) bool { return !slices.Contains(was.Unmet, u) }
	newlyExcused := func(x verdict.Violation) bool {
		return x.Excused && !slices.ContainsFunc(was.Violations, func(y verdict.Violation) bool { return y.Excused && y.Invariant == x.Invariant })
	}
	switch {
	case small.Violation == nil, !shows(small, shows(o, true)):
		return false
	case slices.ContainsFunc(now.Unmet, newlyUnmet), slices.ContainsFunc(now.Violations, newlyExcused):
		return false
	case keep == scenario.Starvation && heals(&o.Scenario) && !heals(&small.Scenario):
		return false
	}
	return o.RunsSteps || !o.UsesTTL(o.Scenario) || small.UsesTTL(small.Scenario)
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
	unmet := verdict.Assumptions(&than)
	return slices.ContainsFunc(verdict.Assumptions(&sc), func(a verdict.Assumption) bool { return !slices.Contains(unmet, a) })
}
