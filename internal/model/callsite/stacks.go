// Not simulated: stacks go into reports, and decide nothing in a run.

package callsite

import (
	"fmt"
	"math"
	"slices"
	"strings"
)

// A StackError is an error with the goroutines that it is about.
type StackError struct {
	Err        error
	Goroutines [][]Frame // those with the user's code first, and each stack once
}

// WithStacks adds stack traces to an error. A blank line parts them.
func WithStacks(err error, traces string) *StackError {
	e := &StackError{Err: err}
	for trace := range strings.SplitSeq(traces, "\n\n") {
		frames := Workload(Parse(trace))
		if known := func(other []Frame) bool { return slices.Equal(other, frames) }; len(frames) > 0 &&
			!slices.ContainsFunc(e.Goroutines, known) {
			e.Goroutines = append(e.Goroutines, frames)
		}
	}
	slices.SortStableFunc(e.Goroutines, func(a, b []Frame) int { return distanceToUser(a) - distanceToUser(b) })
	return e
}

// distanceToUser returns how many frames come before the user's first, or a large number.
func distanceToUser(frames []Frame) int {
	if i := slices.IndexFunc(frames, Frame.isUsers); i >= 0 {
		return i
	}
	return math.MaxInt16
}

func (e *StackError) Unwrap() error { return e.Err }

func (e *StackError) Error() string { return e.Err.Error() + ":\n" + e.Stacks() }

// Line returns the line that a reader would look at, or "".
func (e *StackError) Line() string {
	if len(e.Goroutines) == 0 {
		return ""
	}
	return Lines(e.Goroutines[0])
}

// Stacks returns the first few goroutines. Of the calls inside libraries, it keeps the one that the user's code has made.
func (e *StackError) Stacks() string {
	const shown = 5
	var texts []string
	for _, frames := range e.Goroutines[:min(len(e.Goroutines), shown)] {
		var lines []string
		if i := slices.IndexFunc(frames, Frame.isUsers); i > 0 {
			lines, frames = []string{"in " + frames[i-1].Function + ", called by"}, frames[i:]
		}
		for _, f := range frames {
			lines = append(lines, f.String())
		}
		texts = append(texts, strings.Join(lines, "\n"))
	}
	if more := len(e.Goroutines) - shown; more > 0 {
		texts = append(texts, fmt.Sprintf("and %d more goroutines", more))
	}
	return strings.Join(texts, "\n\n")
}
