package simtest

import (
	"fmt"
	"math"
	"testing"
	"time"

	"driftlock/internal/harness/judge"
	"driftlock/internal/job"
)

// This file says how long a search is. The usual search is counted in runs and events, so it is the same on each computer.
// Time may add an extra search. If time takes from the usual one, that is a warning or a failure.

const (
	defaultCount = 1000
	defaultWork  = 400_000          // see judge.Judge.Work; it takes about three seconds
	fewest       = 100              // scenarios of a service, and of a search that the deadline has ended
	reserve      = 3 * time.Second  // before the deadline of the test binary, to report and to clean up
	storeReserve = 15 * time.Second // the same if a database has to be stopped
)

// A budget says how much Check tries.
type budget struct {
	timeLimits
	began time.Time

	count    int  // of random scenarios
	explicit bool // the user has asked for count
	least    int  // how many it tries, whatever they cost
	work     int  // after which it tries no more than that
	aimWork  int  // after which the aimed search ends, for each of its parts
	parts    int  // how many shards share the scenarios; 0: one
}

// timeLimits are the instants at which the parts of a search end. The zero Time never comes.
type timeLimits struct {
	Budget    time.Time // the usual search, but for a demanded margin and a few scenarios
	Extra     time.Time // all that a pass does not need
	Deadline  time.Time // any search, between two runs
	Interrupt time.Time // the run in flight
}

func isPast(limit time.Time) bool { return !limit.IsZero() && time.Now().After(limit) }

// newLimits returns those of a search that begins now. Timeout is the deadline of go test or zero, and given the user's time
// budget or 0. A budget that does not fit gets half of the time that is left, so that later tests can make their usual search.
func newLimits(now, timeout time.Time, given, toCleanUp time.Duration) (l timeLimits) {
	if !timeout.IsZero() {
		toCleanUp = min(toCleanUp, timeout.Sub(now)/4)
		l.Deadline, l.Interrupt = timeout.Add(-toCleanUp), timeout.Add(-toCleanUp*2/3)
		l.Extra = now.Add(l.Deadline.Sub(now) / 2)
	}
	if !timeout.IsZero() && given == 0 { // no count shows that code computes for long, and many such tests may follow
		const usualShare, leastShare = 16, 20 * time.Second
		left := l.Deadline.Sub(now)
		l.Extra = now.Add(max(left/usualShare, min(leastShare, left/2)))
	}
	const spareShare = 20 // for the runs that conclude the search
	fits := timeout.IsZero() || now.Add(given+given/spareShare).Before(l.Deadline)
	if given > 0 && fits {
		l.Budget, l.Extra = now.Add(given), now.Add(given)
	}
	return l
}

// newBudget returns that of a whole search. Full is true if rules.FullSearch holds.
func newBudget(t *testing.T, given time.Duration, full, hasStore bool) budget {
	b := budget{began: time.Now(), count: defaultCount, least: judge.EnoughRuns, work: defaultWork}
	if testing.Short() { // as rapid does
		b.count, b.work = defaultCount/5, defaultWork/5
	}
	b.aimWork = b.work / 2
	if full && !testing.Short() {
		b.least, b.aimWork = fewest, math.MaxInt
	}
	if given > 0 {
		b.aimWork = math.MaxInt
	}
	if count, ok := explicitCount(); ok {
		b.count, b.explicit, b.least, b.aimWork = count, true, count, math.MaxInt
	}
	toCleanUp := reserve
	if hasStore {
		toCleanUp = storeReserve
	}
	timeout, _ := t.Deadline()
	b.timeLimits = newLimits(b.began, timeout, given, toCleanUp)
	return b
}

// shareOf returns the budget of a shard.
func (b budget) shareOf(shard job.Shard) budget {
	b.count, b.least = int(shard.Share(uint64(b.count))), int(shard.Share(uint64(b.least)))
	b.parts = int(shard.Of)
	return b
}

// atLeast returns a shard's part of some scenarios, rounded up.
func (b budget) atLeast(scenarios int) int { return min(b.count, (scenarios-1)/max(b.parts, 1)+1) }

// cutFrom returns how much -timeout has taken from the time that the user has given, if that has ended the search.
func (b budget) cutFrom(given time.Duration) time.Duration {
	if given == 0 || !b.Budget.IsZero() || !isPast(b.Extra) {
		return 0
	}
	return max(time.Second, (given - b.Extra.Sub(b.began)).Round(time.Second))
}

// A stopReason is why a part of the usual search ends.
type stopReason int

const (
	goOn stopReason = iota
	sizeReached
	budgetOver
	deadlineNear
)

// stopAiming says whether the aimed search ends after some runs and their work. Before the deadline it leaves time for the
// random scenarios without which the test would fail.
func (b budget) stopAiming(runs, work int, owesMargin bool) stopReason {
	const runsPerScenario = 2 // with its reruns, and its share of the control
	var needed time.Duration
	if runs >= judge.EnoughRuns && !owesMargin && b.Budget.IsZero() { // the first runs are slow, and so few cost little
		needed = time.Since(b.began) / time.Duration(runs) * runsPerScenario * time.Duration(b.atLeast(fewest))
	}
	switch {
	case !b.Deadline.IsZero() && time.Until(b.Deadline) < needed:
		return deadlineNear
	case owesMargin:
		return goOn
	case work > b.aimWork:
		return sizeReached
	case isPast(b.Budget):
		return budgetOver
	}
	return goOn
}

// stopDrawing says whether the usual search ends after n random scenarios. Undecided means that they are too few to tell
// whether the test shows anything.
func (b budget) stopDrawing(n, work int, undecided bool) stopReason {
	hasEnough := n >= b.least && !undecided
	switch {
	case n >= b.count && (!undecided || n >= defaultCount), hasEnough && work > b.work:
		return sizeReached
	case isPast(b.Budget) && n > 0 && (n >= b.atLeast(judge.EnoughRuns) || isPast(b.Deadline)):
		return budgetOver
	case isPast(b.Deadline), hasEnough && isPast(b.Extra):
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
