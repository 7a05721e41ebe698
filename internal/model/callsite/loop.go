package callsite

import "time"

// A Loop is code that repeats something with next to no wait in between.
type Loop struct {
	Machine string
	Does    string        // such as "polled"
	Times   int           // how often it did that
	Within  time.Duration // of true time
	Trace   string        // the stack trace of its goroutine, or ""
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
