package margin

import (
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/scenario"
)

// This file limits the runs of a measurement. Take a leader among three peers that renews its lease at random intervals,
// and reads on a timer. Each cut point takes about 80 runs, and each seed has four: the grant and a renewal, with all
// voters and with a bare majority. The gap differs from seed to seed, so all eight seeds would be tried, in up to 2,500
// runs.
//
// The budget is counted in events, so it is the same on each computer, and busy code gets fewer runs than quiet code.

// usualBudget pays for 3,000 runs of 300 events, or 800 runs of 1,700. Only a test changes it.
var usualBudget = 1_500_000

const (
	// variantDivisor reduces it for "job-8" beside "job-7". A piece of work may have dozens of variants, and a pass needs none.
	variantDivisor = 5

	// minMarginFactor raises it for a test with MinMargin, which fails without a complete measurement.
	minMarginFactor = 10

	// eventsPerRun is what a run costs besides its own events. Less would give quiet code more runs than its budget pays for.
	eventsPerRun = 200
)

// A budget is a Testbed that counts what its runs cost. It refuses no run, so that a cut point is always measured to its
// end, and a negative gap is still turned into a failed run. The measurement asks it before each cut point.
type budget struct {
	Testbed
	eventsLeft int
	hasRefused bool // the measurement has left something out
}

func newBudget(testbed Testbed, c Config) *budget {
	b := &budget{Testbed: testbed, eventsLeft: usualBudget}
	if isVariant := c.Work.IsExact; isVariant {
		b.eventsLeft /= variantDivisor
	}
	if c.Options.MinMargin != nil {
		b.eventsLeft *= minMarginFactor
	}
	return b
}

// allowsMore reports whether the measurement may begin another step. Call it only if there is such a step.
func (b *budget) allowsMore() bool {
	b.hasRefused = b.eventsLeft <= 0
	return !b.hasRefused
}

func (b *budget) Try(sc scenario.Scenario) *outcome.Outcome { return b.charge(b.Testbed.Try(sc)) }

func (b *budget) Probe(sc scenario.Scenario, excuse rules.Excuse) *outcome.Outcome {
	return b.charge(b.Testbed.Probe(sc, excuse))
}

func (b *budget) charge(run *outcome.Outcome) *outcome.Outcome {
	if run != nil {
		b.eventsLeft -= eventsPerRun + run.History.Len()
	}
	return run
}
