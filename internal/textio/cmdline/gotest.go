package cmdline

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"

	"driftlock/internal/runtimehook"
)

const (
	// ReplayVariable is the environment variable in which "replay test" says how the user calls replay.
	ReplayVariable = "DRIFTLOCK_REPLAY"

	// WithoutReplay is its value if plain "go test" provides the machines, through package simtest/full.
	WithoutReplay = "go"

	// ScenarioVariable is the environment variable with the scenario file that a test runs instead of a search.
	ScenarioVariable = "DRIFTLOCK_SCENARIO"

	// TraceVariable asks for the whole trace, and BreakVariable says where a debugger stops.
	TraceVariable = "DRIFTLOCK_TRACE"
	BreakVariable = "DRIFTLOCK_BREAK"

	// UntestedVariable is the environment variable with which a user tries a Go that machines are not tested with.
	UntestedVariable = "DRIFTLOCK_UNTESTED_GO"

	// HTMLFlag is the flag of a test binary that asks for the page of a failing run.
	HTMLFlag = "driftlock.html"
)

// Platform returns the Go version and architecture within which runs on machines repeat, or "" in an
// ordinary build.
func Platform() string {
	if !runtimehook.Enabled() {
		return ""
	}
	if hasPortableMaps {
		return runtime.Version() + " " + runtime.GOARCH + " " + portableMaps
	}
	return runtime.Version() + " " + runtime.GOARCH
}

// portableMaps is the setting of GODEBUG with which large maps have the same order on amd64 and arm64.
const portableMaps = "cpu.aes=off"

// hasPortableMaps is read once, because the runtime ignores later changes of that setting.
var hasPortableMaps = strings.Contains(os.Getenv("GODEBUG"), portableMaps)

// A Test is a test, and how it must be built.
type Test struct {
	Name     string // "": all tests
	Package  string // its import path; "": that of the current folder
	Tags     string // its build tags, with commas between them
	Flags    []Flag // its other build flags
	Own      []Flag // see OwnFlags
	Platform string // see Platform; "": it needs no machines
	Replay   string // how the user calls replay; "": by that name
	Untested bool   // the user has set UntestedVariable
}

// IsTestName reports whether go test would run a function of that name. A test gives its name to the scenarios that it saves.
func IsTestName(name string) bool { return testName.MatchString(name) }

var testName = regexp.MustCompile(`^(Test|Fuzz)([^\p{Ll}\s]\S*)?$`)

// TestNamed returns a test of this binary.
func TestNamed(name string) Test {
	t := Test{Name: name, Package: ".", Own: OwnFlags(), Platform: Platform(), Replay: os.Getenv(ReplayVariable)}
	t.Untested = os.Getenv(UntestedVariable) == "1"
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return t
	}
	// With an import path, the command works in every folder of the module. There is none if go was given files.
	if path := strings.TrimSuffix(info.Path, ".test"); path != "" && path != "command-line-arguments" {
		t.Package = path
	}
	t.Flags = flagsToRerun(typedArguments(), info.Settings)
	for _, setting := range info.Settings {
		if setting.Key == "-tags" {
			t.Tags = setting.Value
		}
	}
	return t
}

// Command returns the command that runs the test, with more flags.
func (t Test) Command(flags ...string) string {
	var args []string
	if t.Tags != "" {
		args = append(args, "-tags", t.Tags)
	}
	if t.Name != "" {
		args = append(args, "-run", RunPattern(t.Name))
	}
	if t.Package != "" {
		args = append(args, t.Package)
	}
	return t.tool() + " " + Join(slices.Concat(args, Words(t.Flags), flags, AfterArgs(Words(t.Own)))...)
}

// WithScenario returns the command that runs the test with one scenario file.
func (t Test) WithScenario(file string) string {
	if !filepath.IsLocal(file) { // Go's test cache doesn't notice the edit of a file outside the module
		return OnlyScenario(file) + " " + t.Command("-count=1")
	}
	return OnlyScenario(file) + " " + t.Command()
}

// Debugger returns the command that does so in a debugger.
func (t Test) Debugger(file string) string {
	args := []string{"dlv", "test"}
	if flags := t.debuggerFlags(); flags != "" {
		args = append(args, "--build-flags="+flags)
	}
	args = slices.Concat(args, []string{t.Package, "--", "-test.run", RunPattern(t.Name)}, Words(t.Own))
	dlv := BreakVariable + "=fault " + OnlyScenario(file) + " " + Join(args...)
	if t.Platform == "" {
		return dlv
	}
	if t.Replay == WithoutReplay {
		t.Replay = t.replayOfModule()
	}
	return fmt.Sprintf(`(eval "$(%s --env)"; %s)`, t.tool(), t.withMapOrder(dlv))
}

// debuggerFlags returns the build flags as Delve reads them. It has -gcflags of its own, which turn off optimizations.
func (t Test) debuggerFlags() string {
	flags := slices.DeleteFunc(slices.Clone(t.Flags), func(f Flag) bool { return f.Name == "gcflags" })
	if t.Tags != "" {
		flags = append(flags, Flag{Name: "tags", Value: t.Tags})
	}
	return Join(Words(flags)...)
}

// replayOfModule returns a call of replay that works in the test's module, with or without a tool line.
func (t Test) replayOfModule() string {
	if modfile := (Arguments{Flags: t.Flags}).GoFlags("modfile"); len(modfile) > 0 { // go.mod may not require Driftlock
		return "go run " + Join(Words(modfile)...) + " " + toolPackage
	}
	return cmp.Or(replayOfModule(startDir), "go run "+toolPackage)
}

// startDir is the folder of the test's package. A test may leave it.
var startDir, _ = os.Getwd()

// OnMachines returns the command that runs the test on machines, for a user who has run it without.
func (t Test) OnMachines() string {
	t.Platform, t.Replay = "any", t.replayOfModule()
	return t.Command()
}

var goVersion = regexp.MustCompile(`^go[\w.]+`)

// tool returns the words that begin the command.
func (t Test) tool() string {
	if t.Platform == "" {
		return "go test"
	}
	return t.environment() + cmp.Or(t.Replay, "replay") + " test"
}

// environment returns the variables that come before a command. On machines they name the version of Go, because another may
// run goroutines in another order.
func (t Test) environment() (variables string) {
	if t.Platform != "" && t.Untested {
		variables = UntestedVariable + "=1 "
	}
	variables = t.withMapOrder(variables)
	if version := goVersion.FindString(t.Platform); version != "" {
		return "GOTOOLCHAIN=" + version + " " + variables
	}
	return variables
}

// withMapOrder gives a command the setting of GODEBUG that the test's platform names, if any.
func (t Test) withMapOrder(command string) string {
	if strings.HasSuffix(t.Platform, portableMaps) {
		return "GODEBUG=" + portableMaps + " " + command
	}
	return command
}

// OnlyScenario returns the setting of the environment that makes a test run only one scenario.
func OnlyScenario(file string) string { return ScenarioVariable + "=" + Quote(file) }

// ChosenScenario returns the scenario file that this test binary is to run instead of a search, or "".
func ChosenScenario() string {
	if f := flag.Lookup("rapid.failfile"); f != nil && strings.HasSuffix(f.Value.String(), ".json") {
		return f.Value.String()
	}
	return os.Getenv(ScenarioVariable)
}

// RunPattern returns a pattern for -run that matches only one test.
func RunPattern(test string) string {
	parts := strings.Split(test, "/")
	for i := range parts {
		parts[i] = "^" + regexp.QuoteMeta(parts[i]) + "$"
	}
	return strings.Join(parts, "/")
}
