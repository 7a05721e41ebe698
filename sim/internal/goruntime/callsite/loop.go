package callsite

import (
	"path" // Not simulated: it only cuts the names of files.
	"strconv"
	"strings"
	"time"
)

// A Loop is code that repeats something with next to no wait in between.
type Loop struct {
	Machine string
	Does    string        // such as "polled"
	Times   int           // how often it did that
	Within  time.Duration // of true time
	Trace   string        // the stack trace of its goroutine, or ""
	SpinsIn string        // its InnermostLines, if it waits for the clock without blocking
}

// InnermostLine is Line, preceded by the library's innermost line if the code is inside a library.
func InnermostLine(frames []Frame) string {
	line := Line(frames)
	code := libraries(frames)
	if len(code) == 0 || code[0].isUsers() || code[0].placeInModule() == line {
		return line
	}
	return code[0].placeInModule() + " from " + line
}

// InnermostLines names the code that a goroutine runs, with a few of its callers.
func InnermostLines(frames []Frame) string {
	const most = 4
	var names []string
	for _, f := range libraries(frames) {
		names = append(names, path.Base(f.File)+":"+strconv.Itoa(f.Line))
	}
	return strings.Join(names[:min(len(names), most)], " from ")
}

// ComputingLine is Line for a goroutine that is running. It is "" if the goroutine is inside the simulator.
func ComputingLine(frames []Frame) string {
	for _, f := range frames {
		switch {
		case f.isOurs():
			return ""
		case f.isUsers():
			return Line(frames)
		}
	}
	return ""
}
