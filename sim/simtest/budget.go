package simtest

import (
	"math"
	"testing"
	"time"

	"driftlock/internal/harness/judge"
)

const (
	defaultCount = 1000
	defaultTime  = 3 * time.Second
	fewest       = 100             // scenarios of a service, and of a search that the deadline has ended
	reserve      = 3 * time.Second // before the deadline of the test binary, to report and to clean up
)

// A budget says how many scenarios Check tries.
type budget struct {
	began    time.Time
	count    int
	least    int       // how many it tries, however long that takes
	half     time.Time // when the aimed search has had its share of the time; zero: it has no limit
	explicit bool      // the user has asked for count
	spent    time.Time // when a search of the default size has taken long enough
	deadline time.Time // when any search must end; zero: never
}

// A stopReason is why a search ends.
type stopReason int

const (
	goOn stopReason = iota
	countReached
	timeSpent
	deadlineNear
)

func newBudget(t *testing.T, full bool) budget {
	b, allowed := budget{began: time.Now(), count: defaultCount, least: judge.EnoughRuns}, defaultTime
	if testing.Short() { // as rapid does
		b.count, allowed = defaultCount/5, defaultTime/5
	}
	b.spent, b.half = time.Now().Add(allowed), time.Now().Add(allowed/2)
	if full && !testing.Short() {
		b.least, b.half = fewest, time.Time{}
	}
	if count, ok := explicitCount(); ok {
		b.count, b.explicit, b.half = count, true, time.Time{}
	}
	if deadline, ok := t.Deadline(); ok {
		b.deadline = deadline.Add(-min(reserve, time.Until(deadline)/4))
	}
	return b
}

// mayAim reports whether there is time for another run of the aimed search, which has made so many. It leaves time for the
// random scenarios without which the test would fail.
func (b budget) mayAim(runs int) bool {
	const runsPerScenario = 2 // with its reruns, and its share of the control
	now := time.Now()
	needed := now.Sub(b.began) / time.Duration(max(runs, 1)) * runsPerScenario * time.Duration(min(b.count, fewest))
	if runs < judge.EnoughRuns { // the first are slow, and so few cost little
		needed = 0
	}
	return (b.half.IsZero() || !now.After(b.half)) && (b.deadline.IsZero() || !now.Add(needed).After(b.deadline))
}

// stop says whether a search ends after n scenarios. Undecided means that they are too few to tell whether the test
// shows anything.
func (b budget) stop(n int, undecided bool) stopReason {
	switch now := time.Now(); {
	case n >= b.count && (!undecided || n >= defaultCount):
		return countReached
	case !b.explicit && n >= b.least && !undecided && now.After(b.spent):
		return timeSpent
	case !b.deadline.IsZero() && now.After(b.deadline):
		return deadlineNear
	}
	return goOn
}

// searchSeed returns the seed from which those of a search's scenarios follow.
func searchSeed() uint64 {
	if seed := flagOf[uint64]("seed"); seed != 0 {
		return seed
	}
	return uint64(1 + time.Now().UnixNano()%math.MaxInt32)
}

// shrinkTime returns how long it may take to shrink a scenario.
func shrinkTime(t *testing.T) time.Duration {
	most := flagOf[time.Duration]("shrinktime")
	if deadline, ok := t.Deadline(); ok {
		most = min(most, time.Until(deadline)/2)
	}
	return most
}
