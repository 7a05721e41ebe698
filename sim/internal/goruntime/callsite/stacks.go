// Not simulated: stacks go into reports, and decide nothing in a run.

package callsite

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"
)

// A StackError is an error with the goroutines that it is about.
type StackError struct {
	Err        error
	Traces     string      // as Go has printed them
	goroutines []goroutine // those with the user's code first, and each stack once
}

type goroutine struct {
	waitsFor string // such as "chan receive"; "": it runs
	frames   []Frame

	outlivesRun bool // the simulator has suspended it, because it kept making calls after its process's context had ended
}

var waitReason = regexp.MustCompile(`^goroutine \d+[^\[]*\[([^\],]+?)( \(durable\))?[\],]`)

// WithStacks adds stack traces to an error. A blank line parts them.
func WithStacks(err error, traces string) *StackError {
	e := &StackError{Err: err, Traces: traces}
	for trace := range strings.SplitSeq(traces, "\n\n") {
		g := goroutine{frames: Workload(Parse(trace))}
		g.outlivesRun = strings.Contains(trace, "/sim/internal/driver/bubble.(*core).limitLateCalls(")
		if m := waitReason.FindStringSubmatch(trace); m != nil && !strings.HasPrefix(m[1], "runn") {
			g.waitsFor = m[1]
		}
		known := func(other goroutine) bool { return slices.Equal(other.frames, g.frames) }
		if len(g.frames) > 0 && !g.frames[0].within("internal/synctest") && !slices.ContainsFunc(e.goroutines, known) {
			e.goroutines = append(e.goroutines, g)
		}
	}
	slices.SortStableFunc(e.goroutines, func(a, b goroutine) int { return distanceToUser(a.frames) - distanceToUser(b.frames) })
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
	if len(e.goroutines) == 0 {
		return ""
	}
	return Lines(e.goroutines[0].frames)
}

// Stacks returns the first few goroutines. Of the calls inside libraries, it keeps the one that the user's code has made,
// and the innermost line.
func (e *StackError) Stacks() string {
	const shown = 10
	var texts []string
	for _, g := range e.goroutines[:min(len(e.goroutines), shown)] {
		var lines []string
		frames := g.frames
		if i := slices.IndexFunc(frames, Frame.isUsers); i > 0 {
			lines, frames = []string{"in " + frames[i-1].Function + innermost(frames[:i]) + ", called by"}, frames[i:]
		} else if g.waitsFor != "" {
			lines = []string{"[" + g.waitsFor + "]"}
		}
		hasCode := slices.ContainsFunc(frames, Frame.isUsers)
		for _, f := range frames {
			if !hasCode || !f.isSimulator() { // such as those between Repeat and its action
				lines = append(lines, f.String())
			}
		}
		texts = append(texts, strings.Join(lines, "\n"))
	}
	if more := len(e.goroutines) - shown; more > 0 {
		texts = append(texts, fmt.Sprintf("and %d more goroutines", more))
	}
	return strings.Join(texts, "\n\n")
}

// innermost names the innermost line of a library among some frames, if they have one.
func innermost(frames []Frame) string {
	code := libraries(frames)
	if len(code) == 0 {
		return ""
	}
	return " (at " + code[0].placeInModule() + ")"
}

// Advice says what to do about goroutines that never end, by what the first of them waits for.
func (e *StackError) Advice() string {
	const notOfTest = " (t.Context() outlasts the run)"
	var g goroutine
	if len(e.goroutines) > 0 {
		g = e.goroutines[0]
	}
	code := libraries(g.frames)
	switch {
	case slices.ContainsFunc(g.frames, func(f Frame) bool { return f.within("sync.(*Mutex)", "sync.(*RWMutex)") }):
		return "it waits for a mutex that is never unlocked"
	case g.outlivesRun:
		return "it makes calls without end. Let its loop return when p.Context() ends" + notOfTest
	case len(code) > 0 && !code[0].isUsers() && !code[0].isOurs():
		return "a call of a library does not return, because nothing stops it or because of a deadlock. If it takes a context, pass p.Context()" + notOfTest
	}
	return "unless that is a deadlock, let it return when p.Context() ends" + notOfTest
}
