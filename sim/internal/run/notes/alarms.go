package notes

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Alarms are what the code tells its judge from any goroutine, also after the end of the run. So unlike Notes, they need no
// exclusive access.
type Alarms struct {
	Fatal  atomic.Pointer[Fatal]  // the first call of Process.Fatalf before the end
	Misuse atomic.Pointer[string] // why the first call could not be honoured

	lateFailure atomic.Int64
	lateLines   sync.Map // its keys are AfterEnd.Lines
	lateWrite   atomic.Bool
}

// A Fatal is a call of Process.Fatalf.
type Fatal struct{ Format, Message string }

// AfterEnd is what the code has done too late to count.
type AfterEnd struct {
	FailedAt int64    // the true time of the first Process.Fatalf; 0: none
	Lines    []string // the lines of such calls that the end does not explain, sorted
	Wrote    bool     // it has tried to write to a resource
}

// FailLate notes a call of Process.Fatalf after the end. Line is the user's line, or "" if the end explains the failure.
func (a *Alarms) FailLate(at time.Duration, line string) {
	a.lateFailure.CompareAndSwap(0, int64(at))
	if line != "" {
		a.lateLines.Store(line, true)
	}
}

// WriteLate notes a write to a resource after the end.
func (a *Alarms) WriteLate() { a.lateWrite.Store(true) }

// Misused notes a call that the scenario cannot honour.
func (a *Alarms) Misused(message string) { a.Misuse.CompareAndSwap(nil, &message) }

// AfterEnd returns what has come too late so far.
func (a *Alarms) AfterEnd() AfterEnd {
	late := AfterEnd{FailedAt: a.lateFailure.Load(), Wrote: a.lateWrite.Load()}
	for line := range a.lateLines.Range {
		late.Lines = append(late.Lines, line.(string))
	}
	slices.Sort(late.Lines)
	return late
}

// Reset forgets the last run.
func (a *Alarms) Reset() {
	a.Fatal.Store(nil)
	a.Misuse.Store(nil)
	a.lateFailure.Store(0)
	a.lateLines.Clear()
	a.lateWrite.Store(false)
}
