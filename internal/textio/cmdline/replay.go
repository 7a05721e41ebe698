package cmdline

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// ReplayWords returns the words with which the running replay was called.
func ReplayWords() []string {
	if builtByGo(os.Args[0]) {
		return strings.Fields(Replay())
	}
	return []string{os.Args[0]}
}

// Replay returns the call of replay for text that may be read on another machine, so it has no path.
func Replay() string {
	dir, _ := os.Getwd() // without it, there is no module
	return replayIn(os.Args[0], dir)
}

// Respell returns a command line with Replay for its first word, if that is "replay".
func Respell(command string) string { return RespellAs(Replay(), command) }

// RespellAs is Respell with another call of replay.
func RespellAs(call, command string) string {
	if args, ok := strings.CutPrefix(command, "replay "); ok {
		return call + " " + args
	}
	return command
}

// toolLine matches the tool directive of a go.mod file, alone or in a block.
var toolLine = regexp.MustCompile(`(?m)^\s*(tool\s+)?driftlock/cmd/(tool/)?replay\s*(//.*)?$`)

func replayIn(program, dir string) string {
	if !builtByGo(program) {
		return "replay"
	}
	return cmp.Or(replayOfModule(dir), "go tool replay")
}

// toolPackage needs no other module for "replay test", so it builds wherever Driftlock is required.
const toolPackage = "driftlock/cmd/tool/replay"

// replayOfModule returns how the go command runs replay in a folder, or "" if that is in no module.
func replayOfModule(dir string) string {
	text, err := os.ReadFile(findAbove(dir, "go.mod"))
	switch {
	case err != nil:
		return ""
	case toolLine.Match(text):
		return "go tool replay"
	case findAbove(dir, "vendor/modules.txt") != "": // only a tool line gets the package vendored
		return "go run -mod=readonly " + toolPackage
	}
	return "go run " + toolPackage
}

// PackedPrefix begins a word that stands for the text of a scenario file.
const PackedPrefix = "packed:"

// HasTool reports whether the test's module has the tool replay. Only then does its go.sum have all that "replay run" needs.
func (t Test) HasTool() bool { return t.replayOfModule() == "go tool replay" }

// ReplayCommand returns the command that runs the test with one scenario, which is a file of its package or a packed word.
// In a module without the tool, that is a go test. IsFound says that replay finds the test without its name.
func (t Test) ReplayCommand(scenario string, isFound bool) string {
	if !t.HasTool() {
		return t.WithScenario(scenario)
	}
	words := []string{"go"}
	if folder := packageFolder(); strings.HasPrefix(scenario, PackedPrefix) && folder != "." { // no path leads to the test
		words = append(words, "-C", filepath.ToSlash(folder))
	}
	return t.environment() + Join(slices.Concat(words, []string{"tool", "replay"}, t.RunArgs(scenario, isFound))...)
}

// RunArgs returns the arguments that replay has in that command. The path of a file begins at the top of the module, so the
// command also works in another clone, and with [InModule] in any folder.
func (t Test) RunArgs(scenario string, isFound bool) []string {
	if !filepath.IsAbs(scenario) && !strings.HasPrefix(scenario, PackedPrefix) {
		scenario = filepath.Join(packageFolder(), scenario)
	}
	args := []string{"run", filepath.ToSlash(scenario)}
	if !isFound {
		args = append(args, "--test="+t.Name)
	}
	if t.Tags != "" {
		args = append(args, "--go=-tags="+t.Tags)
	}
	for _, flag := range slices.Concat(t.Flags, t.Own) {
		args = append(args, "--go="+flag.String())
	}
	return args
}

// packageFolder returns the path of the test's package from the top of its module.
func packageFolder() string {
	folder, _ := filepath.Rel(filepath.Dir(findAbove(startDir, "go.mod")), startDir) // both are absolute
	return folder
}

// InModule returns a path as it is, unless the file exists only from the top of the current module.
func InModule(file string) string {
	dir, _ := os.Getwd() // without it, there is no module
	gomod := findAbove(dir, "go.mod")
	if _, err := os.Stat(file); err == nil || gomod == "" || filepath.IsAbs(file) || filepath.Ext(file) != ".json" {
		return file
	}
	fromTop := filepath.Join(filepath.Dir(gomod), file)
	if _, err := os.Stat(fromTop); err != nil {
		return file
	}
	return fromTop
}

// findAbove returns the nearest file with a name in a folder or above it, or "".
func findAbove(dir, name string) string {
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		file := filepath.Join(dir, name)
		if _, err := os.Stat(file); err == nil {
			return file
		}
	}
	return ""
}

// goFolder matches where go run and go tool put a program: a temporary folder, or an entry of any GOCACHE.
var goFolder = regexp.MustCompile(`/go-build\d+/|/[0-9a-f]{64}-d/`)

func builtByGo(program string) bool { return goFolder.MatchString(filepath.ToSlash(program)) }
