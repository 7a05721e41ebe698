// Not simulated: stacks go into reports, and decide nothing in a run.

package callsite

import (
	"regexp"
	"slices"
	"strings"
)

// A Hang is the stack of a process that does not return.
type Hang []Frame

// Hangs returns the stacks of the processes among some stack traces. Goroutines that those have started don't count: most
// wait for good in a program that is well, too.
func Hangs(traces string) (hangs []Hang) {
	for trace := range strings.SplitSeq(traces, "\n\n") {
		frames := Parse(trace)
		if slices.ContainsFunc(frames, Frame.beginsProcess) && len(libraries(frames)) > 0 {
			hangs = append(hangs, Workload(frames))
		}
	}
	return hangs
}

func (f Frame) beginsProcess() bool { return f.Function == module+"/sim/world.(*World).Do" }

var decoration = regexp.MustCompile(`\[.*\]|[()*]`)

// plainName returns a function's name without type arguments and the brackets of its receiver.
func plainName(function string) string { return decoration.ReplaceAllString(function, "") }

// WaitsIn reports whether the stack has a function whose name ends so, such as "Start" or "river.Client.Start".
func (h Hang) WaitsIn(name string) bool {
	name = plainName(name)
	return slices.ContainsFunc(libraries(h), func(f Frame) bool {
		whole := "/" + plainName(f.Function)
		return strings.HasSuffix(whole, "."+name) || strings.HasSuffix(whole, "/"+name)
	})
}

// Function returns the name by which a user would know the hang: the library's function that the user's code has called, or
// else the user's own.
func (h Hang) Function() string {
	code := libraries(h)
	name := plainName(code[max(0, slices.IndexFunc(code, Frame.isUsers)-1)].Function)
	return name[strings.LastIndex(name, "/")+1:]
}
