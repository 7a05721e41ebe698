package findcause

import (
	"slices"
	"time"

	"driftlock/redlock"
	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/scenario"
)

// slewChange returns the settings of chrony that limit every correction. If the lock's drift factor and buffer do not cover
// clocks at that limit, the defaults are a part of the change.
func slewChange(sc scenario.Scenario) remedy {
	const text = "correcting all clocks slowly (chrony: maxslewrate 500, maxdrift 500, no makestep; " +
		"set the clock once with chronyd -q, before Redis and the clients start)"
	limited := arith.Clocks{Drift: arith.LimitedChrony, Shift: arith.ExpiryRounding}
	factor, _ := scenario.FactorPPB(sc.Lock.Factor) // if it is not valid, it covers nothing
	uncovered := func(ttl time.Duration) bool { return factor < limited.Factor(ttl, time.Duration(sc.Lock.Buffer)) }
	if !corrects(sc) || !slices.ContainsFunc(sc.TTLs(nil), uncovered) { // without a correction, slew changes nothing
		return remedy{text: text, make: slew}
	}
	return remedy{text: text + ", with at least the default drift factor and buffer", make: func(sc *scenario.Scenario) {
		slew(sc)
		sc.Lock.Factor = decimal(max(factor, redlock.DefaultDriftPPB), billion)
		sc.Lock.Buffer = max(sc.Lock.Buffer, defaultBuffer)
	}}
}

// slewsFast reports whether a clock runs as fast or slow as one that chrony corrects, which is 1/12. A smaller change of rate
// is plain drift, which a Skew limits to a part of the run.
func slewsFast(sc scenario.Scenario) bool { return sc.ClockBound.Including(&sc).DriftPPM >= million/12 }

// corrects reports whether a clock is stepped, or changes its rate.
func corrects(sc scenario.Scenario) bool {
	return slices.ContainsFunc(sc.Faults, func(f scenario.Fault) bool { return f.Kind == fault.Step || f.Kind == fault.Rate })
}
