package bubble

import (
	"runtime"
	"runtime/metrics"
	"slices"
	"strings"
	"sync/atomic"
)

// contextDeadlines lets a goroutine wait, without machines, for the contexts whose deadline is the current instant.
//
// Say that a read and its context both time out at 100 ms. The read's timer wakes the reader, and the context's timer
// starts a goroutine that cancels the context. The two race, and go-redis retries only if the reader wins.
//
// The reader waits for that one kind of goroutine. If it waited for all, as synctest.Wait does, it would hang beside a
// goroutine that spins until the read returns, or that wants the reader's mutex. So a hand-made deadline, such as
// time.AfterFunc(d, cancel), still races with the read.
type contextDeadlines struct {
	createdBefore atomic.Uint64 // the result of goroutinesCreated before time last passed
}

// beforeTimePasses must be called before each sleep of the driver.
func (c *contextDeadlines) beforeTimePasses() { c.createdBefore.Store(goroutinesCreated()) }

// await returns when all contexts whose deadline has passed have ended.
func (c *contextDeadlines) await() {
	awaitDueTimers()
	if goroutinesCreated() == c.createdBefore.Load() {
		return // no context's timer has fired, which saves a walk over the stacks of all other tests
	}
	runtime.Gosched()
	for slices.ContainsFunc(allStacks(), endsContext) {
		runtime.Gosched()
	}
}

// awaitDueTimers returns when the bubble has fired all timers of this instant. The runtime fires them in one loop that
// cannot be preempted, so a stop of the world has to wait for it. The cheapest stop is a profile with too little room,
// which only counts the goroutines.
func awaitDueTimers() {
	var tooFew [1]runtime.StackRecord
	runtime.GoroutineProfile(tooFew[:])
}

// goroutinesCreated returns how many goroutines the test binary has started so far.
func goroutinesCreated() uint64 {
	sample := []metrics.Sample{{Name: "/sched/goroutines-created:goroutines"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}

// allStacks returns the innermost 32 frames of each goroutine. Unlike runtime.Stack, it formats no text.
func allStacks() []runtime.StackRecord {
	const spare = 16 // for goroutines that start meanwhile
	for {
		stacks := make([]runtime.StackRecord, runtime.NumGoroutine()+spare)
		n, isComplete := runtime.GoroutineProfile(stacks)
		if isComplete {
			return stacks[:n]
		}
	}
}

// endsContext reports whether a goroutine runs the function of a context's timer. A long chain of derived contexts
// pushes that function out of the record, which then ends in the method that cancels them.
func endsContext(goroutine runtime.StackRecord) bool {
	stack := goroutine.Stack()
	if len(stack) < 2 {
		return false
	}
	outermost := runtime.FuncForPC(stack[len(stack)-2]).Name() // a whole stack ends with runtime.goexit
	name, isOfContext := strings.CutPrefix(outermost, "context.")
	return isOfContext && (strings.HasPrefix(name, "WithDeadline") || strings.HasSuffix(name, ".cancel"))
}
