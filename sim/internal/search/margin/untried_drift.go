package margin

import (
	"slices"

	"driftlock/clock"
	"driftlock/internal/runtimehook"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/scenario"
)

// This file notices a margin that is too large because the code reads the time from package time. Full simulation patches
// Go's runtime, so that package time shows the clock of each simulated machine. In basic simulation only Process.Clock
// drifts, and package time shows the true time.
//
// Take the holder of a lease, which trusts that lease for 9 s on a clock that is 0.5 % slow. The measurement cuts it off
// from the network, and watches when it stops working. With Process.Clock it stops at 9.045 s, as it would in production.
// With package time it stops at 9 s, and its margin seems 45 ms larger than it is.
//
// To tell the two apart, this file repeats the run in which the holder has worked the latest, with a clock that is 25 %
// fast. A deadline on that clock then comes at 7.2 s. If the holder still stops at 9 s, the 45 ms are noted as the margin's
// UntriedDrift.

// noteUntriedDrift says of each margin whether its deadline has followed the holder's clock.
func (m *measurement) noteUntriedDrift() {
	if isFullSimulation := runtimehook.Enabled(); isFullSimulation {
		return
	}
	for _, t := range m.byRequest {
		// Only a margin that rests on a deadline, and that lets work without a fencing token pass, can mislead.
		if t.Margin == nil || !t.Margin.Unfenced || t.Margin.Rounded() < 0 || t.Margin.LacksDeadline {
			continue
		}
		r := t.least().result.withoutSlowWork() // the search that has found the smallest margin after this request
		lag := r.holdersLag()
		if lag <= 0 || m.testbed.Status() != target.Searching {
			continue
		}
		// A small speed-up also moves work that polls package time between sleeps on the clock. A large one also ends work
		// whose length on the clock is a little more than its lease. Only a deadline on the clock follows both.
		follows, isKnown := r.stopsSoonerWith(25)
		if follows {
			follows, isKnown = r.stopsSoonerWith(1)
		}
		t.Margin.FollowsClock = follows
		if isKnown && !follows {
			t.Margin.UntriedDrift = lag
		}
	}
}

// withoutSlowWork returns the result as it was before the search slowed the work down by delaying all of its replies. A run
// with slow work cuts the holder off only just before its deadline. A clock that is fast from that cut on would have no
// time to move the deadline.
func (r *cutResult) withoutSlowWork() *cutResult {
	before := r.exit.beforeSlowWork
	if before == nil {
		return r
	}
	earlier := *r
	earlier.exit.trialResult = *before
	earlier.stopsAt = before.holderExits()
	return &earlier
}

// holdersLag returns by how much the holder's clock falls behind between the cut and stopsAt, when the holder last works.
func (r *cutResult) holdersLag() clock.Duration {
	lagAt := func(rate clock.Rate, span clock.Duration) clock.Duration {
		return clock.Duration(rate.Reached(int64(span))) - span
	}
	sc := r.scenarioOf(r.exit.trial)
	from, _ := r.outage(r.exit.trial)
	if i := slices.IndexFunc(sc.Faults, r.isHoldersDrift); i >= 0 {
		drift := sc.Faults[i]
		return lagAt(drift.Rate, max(0, min(r.stopsAt, drift.At+drift.For)-from))
	}
	return lagAt(sc.Clients[r.holder].Clock.Rate, max(0, r.stopsAt-from))
}

// isHoldersDrift recognizes the fault that makes the holder's clock slow for a limited time. A test that bounds the error
// of its clocks with Skew gets such a fault instead of a clock that is always slow.
func (r *cutResult) isHoldersDrift(f scenario.Fault) bool {
	return f.Kind == fault.Rate && f.On == r.sc.Clients[r.holder].Name
}

// stopsSoonerWith repeats the holder's last work with a clock that is some percent fast from the cut on. It reports
// whether the work ends sooner by at least half of what the clock gains. A slower clock would show the same, but it would
// let holder and rival overlap.
func (r *cutResult) stopsSoonerWith(percent int64) (stops, isKnown bool) {
	t := r.exit.trial
	from, until := r.outage(t)
	fast := clock.Ratio(100+percent, 100)
	sc := r.scenarioOf(t)
	speedUp := scenario.Fault{Kind: fault.Rate, On: sc.Clients[r.holder].Name, At: from, For: r.stopsAt - from, Rate: fast}
	sc.Faults = slices.Clone(sc.Faults)
	if i := slices.IndexFunc(sc.Faults, r.isHoldersDrift); i >= 0 {
		sc.Faults[i].For = min(sc.Faults[i].For, from-1-sc.Faults[i].At)
	}
	sc.Faults = append(sc.Faults, speedUp)
	run := r.testbed.Probe(sc, rules.MeasuringOutage)
	if run == nil || run.PanickedAt() > 0 || !r.mayRun() {
		return false, false
	}
	gain := speedUp.For - clock.Duration(fast.Reached(int64(speedUp.For)))
	times := r.work.timesIn(run.History, r.holder, r.cut(), until)
	// A holder that wakes from a pause after its deadline needs a moment to clean up and leave. That moment is no work.
	if r.onlyWindsDown(t, r.exit.resumed, times.leftAt) {
		times.leftAt = 0
	}
	return times.holderExits() < r.stopsAt-gain/2, true
}
