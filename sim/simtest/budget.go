package simtest

import (
	"fmt"
	"math"
	"testing"
	"time"

	"driftlock/internal/harness/judge"
	"driftlock/internal/job"
)

const (
	defaultCount = 1000
	defaultTime  = 3 * time.Second
	fewest       = 100              // scenarios of a service, and of a search that the deadline has ended
	reserve      = 3 * time.Second  // before the deadline of the test binary, to report and to clean up
	storeReserve = 15 * time.Second // the same if a database has to be stopped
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
	end      time.Time // of the time that the user has given; zero: none
	parts    int       // how many shards share the scenarios; 0: one
}

// A stopReason is why a search ends.
type stopReason int

const (
	goOn stopReason = iota
	countReached
	timeSpent
	budgetOver
	deadlineNear
)

func newBudget(t *testing.T, full, hasStore bool) budget {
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
		needed := reserve
		if hasStore {
			needed = storeReserve
		}
		b.deadline = deadline.Add(-min(needed, time.Until(deadline)/4))
	}
	return b
}

// within returns the budget of a search that may take some time, unless that is 0. It ends early enough for the runs that
// conclude it.
func (b budget) within(d time.Duration) budget {
	if d == 0 {
		return b
	}
	b.end, b.half, b.spent, b.least = b.began.Add(d), time.Time{}, b.began, max(b.least, fewest)
	if latest := b.deadline.Add(-b.deadline.Sub(b.began) / 20); !b.deadline.IsZero() && latest.Before(b.end) {
		b.end = latest
	}
	return b
}

// shareOf returns the budget of a shard.
func (b budget) shareOf(shard job.Shard) budget {
	b.count, b.least = int(shard.Share(uint64(b.count))), int(shard.Share(uint64(b.least)))
	b.parts = int(shard.Of)
	return b
}

// withoutLimit returns a budget that only the time ends, unless the user has asked for a number of scenarios.
func (b budget) withoutLimit() budget {
	if !b.explicit {
		b.count, b.least = math.MaxInt, math.MaxInt
	}
	return b
}

// needed returns how many scenarios a search must try before the deadline.
func (b budget) needed() int { return min(b.count, (fewest-1)/max(b.parts, 1)+1) }

// isOver reports whether the time that the user has given is.
func (b budget) isOver() bool { return !b.end.IsZero() && time.Now().After(b.end) }

// cutFrom returns how much -timeout has taken from the time that the user has given, if that has ended the search.
func (b budget) cutFrom(given time.Duration) time.Duration {
	if !b.isOver() {
		return 0
	}
	return (given - b.end.Sub(b.began)).Round(time.Second)
}

// mayAim reports whether there is time for another run of the aimed search, which has made so many. It leaves time for the
// random scenarios without which the test would fail.
func (b budget) mayAim(runs int) bool {
	const runsPerScenario = 2 // with its reruns, and its share of the control
	now := time.Now()
	needed := now.Sub(b.began) / time.Duration(max(runs, 1)) * runsPerScenario * time.Duration(b.needed())
	if runs < judge.EnoughRuns { // the first are slow, and so few cost little
		needed = 0
	}
	if !b.end.IsZero() { // aiming gets at least half of it
		return now.Add(min(needed, b.end.Sub(b.began)/2)).Before(b.end)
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
	case n > 0 && b.isOver():
		return budgetOver
	case !b.deadline.IsZero() && now.After(b.deadline):
		return deadlineNear
	}
	return goOn
}

func cutShort(ran, wanted int) string {
	return fmt.Sprintf("only %d of %d scenarios ran before the deadline of go test: "+
		"raise -timeout, or ask for fewer with -rapid.checks", ran, wanted)
}

// searchSeed returns the seed from which those of a search's scenarios follow.
func searchSeed() uint64 {
	if seed := flagOf[uint64]("seed"); seed != 0 {
		return seed
	}
	return uint64(1 + time.Now().UnixNano()%math.MaxInt32)
}

// shrinkTime returns how long it may take to shrink and explain a failure.
func shrinkTime(t *testing.T) time.Duration {
	most := flagOf[time.Duration]("shrinktime")
	if deadline, ok := t.Deadline(); ok {
		most = min(most, time.Until(deadline)/2)
	}
	return most
}
