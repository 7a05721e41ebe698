package findcause

import (
	"fmt"
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/scenario"
)

// Shrinking keeps only what one failure needs, so a change can make a shrunk scenario pass without being a fix. For example, a
// search with clocks of ±0.3% and a factor of 0.001 keeps only the slow holder. That file passes with a factor of 0.004,
// although a slow holder and fast servers together need 0.006.

// DoubtsOfPass returns the reasons why a failure that passes after a change doesn't show that the change is safe.
func DoubtsOfPass(sc scenario.Scenario, h *history.History, v invariants.Verdict) (doubts []string) {
	if doubt := uncoveredClocks(sc, h, v); doubt != "" {
		doubts = append(doubts, doubt)
	}
	isCutShort := func(l invariants.Lease) bool {
		return l.Granted < int64(sc.Until) && int64(sc.Until) <= l.TrustEnds && l.TrustEnds < l.Deadline && !l.Inferred()
	}
	if i := slices.IndexFunc(v.Leases, isCutShort); i >= 0 {
		doubts = append(doubts, fmt.Sprintf("the run ended at %v, during a lease of %s, so the end of that lease is not checked. "+
			"To check it, add --set until=%v", sc.Until, v.Leases[i].Client, sc.Until+clock.Duration(slices.Max(sc.TTLs(v.TTLs)))))
	}
	return doubts
}

// uncoveredClocks says which factor the scenario's clock bound needs, if a lock of the run has a smaller one. Otherwise it
// returns "".
func uncoveredClocks(sc scenario.Scenario, h *history.History, v invariants.Verdict) string {
	if sc.ClockBound == (scenario.ClockBound{}) || len(v.TTLs) == 0 || !v.UsesRedlock() {
		return ""
	}
	clocks, ttl := clocksOf(sc.ClockBound), slices.Min(v.TTLs)
	clocks.Shift += arith.ExpiryRounding
	for _, l := range v.Leases {
		has := h.AllowanceOf(l.Owner)
		needed := clocks.Factor(ttl, has.Buffer)
		if l.Inferred() || l.IsPromised() || needed <= has.Factor {
			continue
		}
		advice := "They need a factor of " + decimal(arith.RoundUp(needed, 2), billion) + "."
		if needed > largestFactor {
			advice = "No factor is enough for them."
		}
		return fmt.Sprintf("this one run passes, but a drift factor of %s does not cover the clocks with which the failure "+
			"was found (clock_bound): %s. %s", decimal(has.Factor, billion), describeBound(sc.ClockBound, ttl), advice)
	}
	return ""
}
