package sweep

import (
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"runtime/debug"
	"strings"

	"driftlock/internal/machines"
	"driftlock/internal/shell"
)

// Program returns the command that runs the calling test or program again, in its module. It reads
// the stack, because importing package testing would add that to every build of replay.
func Program() string {
	pkg := "."
	if info, ok := debug.ReadBuildInfo(); ok && info.Path != "" {
		pkg = info.Path
	}
	pkg, isTest := strings.CutSuffix(pkg, ".test")
	test, file := entryPoint()
	if pkg == "command-line-arguments" { // the go command was given files
		pkg = "."
		if !isTest && file != "" {
			pkg = filepath.Base(file)
		}
	}
	if !isTest && test == "" {
		return shell.Join(append([]string{"go", "run", pkg}, os.Args[1:]...)...)
	}
	words := []string{"go", "test", pkg, "-v"}
	if machines.Enabled() {
		words[0] = "replay"
	}
	if test != "" {
		words = append(words, "-run", "^"+test+"$")
	}
	return shell.Join(words...)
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
