package cmdline

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
)

// This file finds the build flags that a rerun needs. Go's build information lacks -mod and -modfile, and all -gcflags but
// the last, so the command line of "go test" comes first.

// FlagsVariable is the environment variable that hands those flags to a test binary and its workers, one on each line.
const FlagsVariable = "DRIFTLOCK_BUILD_FLAGS"

// NoDWARF and NoSymbols only make a build faster. Driftlock adds them by itself, so a rerun leaves them out.
var (
	NoDWARF   = Flag{Name: "gcflags", Value: "all=-dwarf=false"}
	NoSymbols = Flag{Name: "ldflags", Value: "-s -w"}
)

// rerunFlags can change a verdict. So can -tags, which is a field of Test.
var rerunFlags = strings.Fields("race msan asan gcflags ldflags asmflags mod modfile toolexec")

// RerunFlags returns the value of FlagsVariable.
func (a Arguments) RerunFlags() string { return strings.Join(Words(a.GoFlags(rerunFlags...)), "\n") }

// GoTestArguments parses the whole command line of a process, if that is "go test".
func GoTestArguments(words []string) (_ Arguments, isGoTest bool) {
	if len(words) < 2 || filepath.Base(words[0]) != "go" {
		return Arguments{}, false
	}
	words = words[1:]
	if name, _, hasValue := strings.Cut(words[0], "="); name == "-C" || name == "--C" {
		words = words[1:]
		if !hasValue && len(words) > 0 {
			words = words[1:]
		}
	}
	if len(words) == 0 || words[0] != "test" {
		return Arguments{}, false
	}
	return ParseArguments(words[1:]), true
}

// OfProcess returns the command line of a process, on Linux.
func OfProcess(pid int) ([]string, error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	return strings.Split(strings.TrimSuffix(string(text), "\x00"), "\x00"), err
}

var parentArguments = sync.OnceValue(func() Arguments {
	words, _ := OfProcess(os.Getppid()) // elsewhere, the build information has to do
	arguments, _ := GoTestArguments(words)
	return arguments
})

// typedArguments returns what the user has given to "go test", as far as that is known.
func typedArguments() Arguments {
	if text, isSet := os.LookupEnv(FlagsVariable); isSet {
		return ParseArguments(strings.Split(text, "\n"))
	}
	return parentArguments()
}

// flagsToRerun returns the typed flags, and those of the build information that came from elsewhere, such as GOFLAGS.
func flagsToRerun(typed Arguments, settings []debug.BuildSetting) []Flag {
	flags := typed.GoFlags(rerunFlags...)
	for _, s := range settings {
		f := Flag{Name: strings.TrimPrefix(s.Key, "-"), Value: s.Value}
		if slices.Contains(rerunFlags, f.Name) && len(typed.GoFlags(f.Name)) == 0 {
			flags = append(flags, f)
		}
	}
	return slices.DeleteFunc(flags, func(f Flag) bool { return f == NoDWARF || f == NoSymbols })
}
