// Package calllog remembers where in the code the calls and injected faults of a run were made.
//
// During the run, each of them only gets the number of a stack. Its line is looked up afterwards, because that takes locks.
package calllog

import (
	"sync/atomic"

	"driftlock/sim/internal/goruntime/callsite"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/run/notes"
)

// NoStack is the number for a call or an injected fault whose stack is not known.
const NoStack = -1

// A Log serves one run after another, and keeps the stacks that it has seen.
type Log struct {
	ofCalls, ofInjections []int            // the numbers of their stacks, in the order of the history
	goroutines            map[int][]string // in a run for a report: the stack traces at an injected fault, by its number
	marks                 int              // sections and writes
	hasResource           atomic.Bool      // the code has called Process.Resource

	// The rest outlasts a run.
	numbers      map[callsite.Stack]int
	path         callsite.Path // scratch space
	byPath       map[callsite.Path]int
	stacks       []callsite.Stack
	lines, ledBy []string // see callsite.Line and callsite.Callers
	functions    []string // see callsite.Function
	callers      []callsite.Caller
}

// New returns an empty Log.
func New() *Log { return &Log{numbers: map[callsite.Stack]int{}, byPath: map[callsite.Path]int{}} }

// Reset makes the log ready for another run.
func (l *Log) Reset() {
	l.ofCalls, l.ofInjections, l.goroutines = l.ofCalls[:0], nil, nil
	l.marks = 0
	l.hasResource.Store(false)
}

// AddCall notes the stack of the next call of the history.
func (l *Log) AddCall(stack int) { l.ofCalls = append(l.ofCalls, stack) }

// StackOfCall returns the stack of the nth call of the history.
func (l *Log) StackOfCall(n int) int { return l.ofCalls[n] }

// AddInjection notes the stack of the next injected fault of the history.
func (l *Log) AddInjection(stack int) { l.ofInjections = append(l.ofInjections, stack) }

// AddTraces notes the stack traces of all goroutines at the last injected fault. See callsite.OfRequest.
func (l *Log) AddTraces(traces []string) {
	if l.goroutines == nil {
		l.goroutines = map[int][]string{}
	}
	l.goroutines[len(l.ofInjections)-1] = traces
}

// NoteResource notes that the code uses a resource. Any goroutine may call it.
func (l *Log) NoteResource() { l.hasResource.Store(true) }

// NeedsGoroutine counts a call of some sort, and reports whether it must note its goroutine. A resource needs that to pair a write
// with its read, and with its section. But it takes a stack trace, which costs as much as the rest of the call, so a run that uses
// no resource soon stops.
func (l *Log) NeedsGoroutine(calls *int) bool {
	const few = 16 // that note it in any case, because the first resource may be named inside them
	*calls++
	return l.hasResource.Load() || *calls <= few
}

// MarkNeedsGoroutine is NeedsGoroutine for a section or a write.
func (l *Log) MarkNeedsGoroutine() bool { return l.NeedsGoroutine(&l.marks) }

// NoteStack remembers the caller's stack, and returns its number.
func (l *Log) NoteStack() int {
	hasPath := l.path.Find()
	if n, known := l.byPath[l.path]; known {
		return n
	}
	n := l.NumberOf(callsite.Here())
	if hasPath {
		l.byPath[l.path] = n
	}
	return n
}

// NumberOf returns the number of a stack.
func (l *Log) NumberOf(stack callsite.Stack) int {
	n, known := l.numbers[stack]
	if !known {
		n = len(l.stacks)
		l.numbers[stack], l.stacks = n, append(l.stacks, stack)
	}
	return n
}

// Locate gives the calls and injected faults of a run their lines of code.
func (l *Log) Locate(h *history.History, noted *notes.Notes) {
	for _, stack := range l.stacks[len(l.lines):] {
		frames := stack.Frames()
		l.lines = append(l.lines, callsite.Line(frames))
		l.ledBy = append(l.ledBy, callsite.Callers(frames))
		l.functions = append(l.functions, callsite.Function(frames))
		l.callers = append(l.callers, callsite.CallerOf(frames))
	}
	for i, n := range l.ofCalls {
		if n != NoStack {
			h.Calls[i].Site, h.Calls[i].Trip.Callers = l.lines[n], l.ledBy[n]
			h.Calls[i].Trip.Function = l.functions[n]
			noted.SetCaller(i, l.callers[n])
		}
	}
	for i, n := range l.ofInjections {
		if n != NoStack {
			h.Injections[i].Site, h.Injections[i].In = l.lines[n]+l.ledBy[n], l.functions[n]
		}
	}
	for i := range h.Injections {
		if stacks := l.goroutines[i]; stacks != nil {
			frames := callsite.OfRequest(stacks)
			h.Injections[i].Site = callsite.Line(frames) + callsite.Callers(frames)
		}
	}
}
