package cmdline

import (
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
)

// OfCaller returns the command that runs the calling test or program again, in its module. It reads
// the stack, because importing package testing would add that to every build of replay.
func OfCaller() string {
	name, mainFile := entryPoint()
	test := TestNamed(name)
	if info, ok := debug.ReadBuildInfo(); name != "" || ok && strings.HasSuffix(info.Path, ".test") {
		return test.Command("-v")
	}
	words := []string{"go", "run"}
	if test.Tags != "" {
		words = append(words, "-tags", test.Tags)
	}
	if test.Package == "." && mainFile != "" {
		test.Package = filepath.Base(mainFile)
	}
	return Join(slices.Concat(words, []string{test.Package}, os.Args[1:])...)
}

// testFunction matches the name of a test or example, or of a closure in it.
var testFunction = regexp.MustCompile(`\.((?:Test|Example)[\pL\d_]*)([.-][^/]*)?$`)

// entryPoint returns the outermost test on the stack, and the file of func main. Each may be "".
func entryPoint() (test, file string) {
	callers := make([]uintptr, 256)
	frames := runtime.CallersFrames(callers[:runtime.Callers(0, callers)])
	for more := true; more; {
		var frame runtime.Frame
		frame, more = frames.Next()
		match := testFunction.FindStringSubmatch(frame.Function)
		if match != nil && match[1] != "TestMain" && strings.HasSuffix(frame.File, "_test.go") {
			test = match[1]
		}
		if frame.Function == "main.main" {
			file = frame.File
		}
	}
	return test, file
}
