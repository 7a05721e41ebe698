package search

import (
	"fmt"
	"math"
	"time"

	"driftlock/internal/job"
	"driftlock/internal/textio/cmdline"
	"driftlock/sim/internal/coverage"
)

// This file says how long a search is. The usual search is counted in runs and events, so it is the same on each computer.
// Time may add an extra search. If time takes from the usual one, that is a warning or a failure.

const (
	defaultCount = 1000
	defaultCost  = 400_000 // see judge.Judge.Cost; it takes about three seconds
	fewest       = 100     // scenarios of a service, and of a search that the deadline has ended
	mostEarly    = 20      // random scenarios before the margins
)

// A Budget says how much Check tries.
type Budget struct {
	TimeLimits
	began time.Time
	given time.Duration // the user's time budget, or 0

	count    int  // of random scenarios
	explicit bool // the user has asked for count
	least    int  // the random scenarios that are tried whatever they cost
	early    int  // how many of those run before the margins
	cost     int  // the cost at which the search ends, once it has tried least
	aimCost  int  // the cost at which the aimed search ends, for each of its parts
	parts    int  // how many shards share the scenarios; 0: one

	allowsCut bool // the test can pass although time has cut its aimed search
}

// TimeLimits are the instants at which the parts of a search end. The zero Time never comes.
type TimeLimits struct {
	Budget    time.Time // the usual search, but for a required margin and a few scenarios
	Extra     time.Time // all that a pass does not need
	Deadline  time.Time // any search, between two runs
	Interrupt time.Time // the run in flight
}

// IsPast reports whether one of the limits has come.
func IsPast(limit time.Time) bool { return !limit.IsZero() && time.Now().After(limit) }

// newLimits returns the limits of a search that begins now. Timeout is the deadline of go test or zero, and given the user's time
// budget or 0. A budget that does not fit gets half of the time that is left, so that later tests can make their usual search.
func newLimits(now, timeout time.Time, given, toCleanUp time.Duration) (l TimeLimits) {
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

// BudgetOptions are what the user has asked of a search.
type BudgetOptions struct {
	Count    int // of random scenarios, if HasCount is true
	HasCount bool
	IsShort  bool          // go test has the flag -short
	IsFull   bool          // a service: unless -short, -rapid.checks or time cuts it, all aimed runs and at least 100 scenarios are made
	Time     time.Duration // the time budget, or 0

	Timeout   time.Time     // the deadline of go test, or zero
	ToCleanUp time.Duration // what the test needs between the search and that deadline
}

// NewBudget returns the budget of a whole search that begins now.
func NewBudget(w BudgetOptions) Budget {
	b := Budget{began: time.Now(), given: w.Time, count: defaultCount, least: coverage.EnoughRuns, cost: defaultCost}
	if w.IsShort { // as rapid does
		b.count, b.cost = defaultCount/5, defaultCost/5
	}
	b.aimCost = b.cost / 2
	if w.IsFull && !w.IsShort {
		b.least, b.aimCost = fewest, math.MaxInt
	}
	if w.Time > 0 {
		b.aimCost = math.MaxInt
	}
	if w.HasCount {
		b.count, b.explicit, b.least, b.aimCost = w.Count, true, w.Count, math.MaxInt
	}
	if !w.IsShort {
		b.early = min(b.least, mostEarly)
	}
	b.TimeLimits = newLimits(b.began, w.Timeout, w.Time, w.ToCleanUp)
	return b
}

// IsShort reports whether the aimed search ends at some cost, and not when its plan is done.
func (b Budget) IsShort() bool { return b.aimCost < math.MaxInt }

// shareOf returns the budget of a shard.
func (b Budget) shareOf(shard job.Shard) Budget {
	b.count, b.least = int(shard.Share(uint64(b.count))), int(shard.Share(uint64(b.least)))
	b.early = int(shard.Share(uint64(b.early)))
	b.parts = int(shard.Of)
	b.cost /= b.parts
	if b.IsShort() {
		b.aimCost /= b.parts
	}
	return b
}

// atLeast returns a shard's part of some scenarios, rounded up.
func (b Budget) atLeast(scenarios int) int { return min(b.count, (scenarios-1)/max(b.parts, 1)+1) }

// TimeCut returns how much -timeout has taken from the time that the user has given, if that has ended the search.
func (b Budget) TimeCut() time.Duration {
	if b.given == 0 || !b.Budget.IsZero() || !IsPast(b.Extra) {
		return 0
	}
	return max(time.Second, (b.given - b.Extra.Sub(b.began)).Round(time.Second))
}

// A stopReason is why a part of the usual search ends.
type stopReason int

const (
	notYet stopReason = iota
	sizeReached
	budgetOver
	deadlineNear
	cancelled // by the caller
)

// stopAiming says whether the aimed search ends after some runs and their cost. A test that allows that cut leaves time
// for the random scenarios without which it would fail. Any other goes on until the deadline, because the estimate may be too high.
func (b Budget) stopAiming(runs, cost int, owesMargin bool) stopReason {
	const runsPerScenario = 2 // with its reruns, and its share of the control
	var needed time.Duration
	if b.allowsCut && runs >= coverage.EnoughRuns && !owesMargin && b.Budget.IsZero() { // the first runs are slow, and so few cost little
		needed = time.Since(b.began) / time.Duration(runs) * runsPerScenario * time.Duration(b.atLeast(fewest))
	}
	switch {
	case !b.Deadline.IsZero() && time.Until(b.Deadline) < needed:
		return deadlineNear
	case owesMargin:
		return notYet
	case cost > b.aimCost:
		return sizeReached
	case IsPast(b.Budget):
		return budgetOver
	}
	return notYet
}

// stopDrawing says whether the usual search ends after n random scenarios. Undecided means that they are too few to tell
// whether the test shows anything.
func (b Budget) stopDrawing(n, cost int, undecided bool) stopReason {
	hasEnough := n >= b.least && !undecided
	switch {
	case n >= b.count && (!undecided || n >= defaultCount), hasEnough && cost > b.cost:
		return sizeReached
	case IsPast(b.Budget) && n > 0 && (n >= b.atLeast(coverage.EnoughRuns) || IsPast(b.Deadline)):
		return budgetOver
	case IsPast(b.Deadline), hasEnough && IsPast(b.Extra):
		return deadlineNear
	}
	return notYet
}

// CutShort is the failure of a test whose deadline has left time for too few scenarios.
func CutShort(ran, wanted int) string {
	return fmt.Sprintf("only %d of %d scenarios ran before the deadline of go test: "+
		"raise -timeout, as with %s, or ask for fewer with -rapid.checks", ran, wanted, cmdline.LongerTimeout())
}
