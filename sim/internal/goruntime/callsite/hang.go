// Not simulated: stacks go into reports, and decide nothing in a run.

package callsite

import (
	"regexp"
	"slices"
	"strings"
)

// A Hang is the stack of a process that does not return, without the simulator and the standard library.
type Hang []Frame

// Hangs returns the stacks of the processes among some stack traces. Goroutines that those have started count only in place
// of one that waits for them in a WaitGroup: most wait for good in a program that is well, too.
func Hangs(traces string) (hangs []Hang) {
	all := strings.Split(traces, "\n\n")
	for _, trace := range all {
		if slices.ContainsFunc(Parse(trace), Frame.beginsProcess) {
			hangs = append(hangs, hangsOf(trace, all)...)
		}
	}
	return hangs
}

func hangsOf(trace string, all []string) (hangs []Hang) {
	code := libraries(Parse(trace))
	if len(code) == 0 {
		return nil
	}
	if waitsForOwn := code[0].isUsers() && strings.Contains(trace, "\nsync.(*WaitGroup).Wait("); waitsForOwn {
		for _, other := range all {
			if CreatorOf(other) == GoroutineOf(trace) && !isOfLibrary(other) {
				hangs = append(hangs, hangsOf(other, all)...)
			}
		}
	}
	if len(hangs) == 0 {
		return []Hang{code}
	}
	return hangs
}

// isOfLibrary reports whether a library has started a goroutine for itself, such as a janitor. No WaitGroup of the user waits for that.
func isOfLibrary(trace string) bool {
	_, created, _ := strings.Cut(trace, "\ncreated by ")
	function, _, _ := strings.Cut(created, " in goroutine ")
	creator := Frame{Function: function}
	return !creator.isStandard() && !creator.isUsers() && !slices.ContainsFunc(Parse(trace), Frame.isUsers)
}

func (f Frame) beginsProcess() bool {
	return f.Function == module+"/sim/internal/run/world.(*World).Do"
}

var decoration = regexp.MustCompile(`\[.*\]|[()*]`)

// plainName returns a function's name without type arguments and the brackets of its receiver.
func plainName(function string) string { return decoration.ReplaceAllString(function, "") }

// WaitsIn reports whether the stack has a function whose name ends so, such as "Start" or "river.Client.Start".
func (h Hang) WaitsIn(name string) bool {
	name = plainName(name)
	return slices.ContainsFunc(h, func(f Frame) bool {
		whole := "/" + plainName(f.Function)
		return strings.HasSuffix(whole, "."+name) || strings.HasSuffix(whole, "/"+name)
	})
}

// Function returns the name by which a user would know the hang: the library's function that the user's code has called, or
// else the user's own.
func (h Hang) Function() string {
	name := plainName(h[max(0, slices.IndexFunc(h, Frame.isUsers)-1)].Function)
	return name[strings.LastIndex(name, "/")+1:]
}
