package handover

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"

	"driftlock/internal/textio/cmdline"
)

// A goCommand is a running "go test".
type goCommand struct {
	dir   string // which selects its module or workspace, and to which its flags are relative
	typed cmdline.Arguments
}

var errNotGoTest = errors.New(`"go test" has not started this binary itself, as with -c, -exec or a debugger, ` +
	"so its source and its build flags are unknown")

// parent returns the command that has started this binary, which has these settings.
func parent(settings []debug.BuildSetting) (goCommand, error) {
	if runtime.GOOS == "linux" {
		return readProc(os.Getppid())
	}
	return askPS(os.Getppid(), settings)
}

func readProc(pid int) (goCommand, error) {
	words, err := cmdline.OfProcess(pid)
	if err != nil {
		return goCommand{}, fmt.Errorf("reading the flags of the go command: %w", err)
	}
	typed, isGoTest := cmdline.GoTestArguments(words)
	if !isGoTest {
		return goCommand{}, errNotGoTest
	}
	dir, err := os.Readlink(fmt.Sprintf("/proc/%d/cwd", pid))
	return goCommand{dir, typed}, err
}

// askPS is readProc for macOS. It uses only options that ps and lsof have on Linux too, where it is tested.
func askPS(pid int, settings []debug.BuildSetting) (goCommand, error) {
	line, err := systemTool("ps", "-ww", "-o", "args=", "-p", strconv.Itoa(pid))
	if err != nil {
		return goCommand{}, fmt.Errorf("reading the flags of the go command with ps: %w", err)
	}
	typed, err := parseUnquoted(line, settings)
	if err != nil {
		return goCommand{}, err
	}
	fields, err := systemTool("lsof", "-a", "-d", "cwd", "-Fn", "-p", strconv.Itoa(pid))
	if err != nil {
		return goCommand{}, fmt.Errorf("reading the folder of the go command with lsof: %w", err)
	}
	_, dir, _ := strings.Cut(fields, "\nn")
	if unescaped, err := strconv.Unquote(`"` + dir + `"`); err == nil { // lsof may write bytes beyond ASCII as \xNN
		dir = unescaped
	}
	_, err = os.Stat(dir)
	return goCommand{dir, typed}, err
}

// systemTool returns the output of a program. An editor's PATH may lack /usr/sbin, where macOS has lsof.
func systemTool(name string, args ...string) (string, error) {
	if _, err := exec.LookPath(name); err != nil {
		name = filepath.Join("/usr/sbin", name)
	}
	out, err := exec.Command(name, args...).Output()
	return strings.TrimSuffix(string(out), "\n"), err
}

// listFlags have values that may have spaces.
var listFlags = []string{"gcflags", "ldflags", "asmflags", "toolexec"}

// goFolder matches the folder of the go command at the start of a line, which may have spaces too.
var goFolder = regexp.MustCompile(`^(\S*|/[^ ]*( [^-/ ][^ ]*)*?)/go `)

// parseUnquoted parses a command line that has lost its quotes. In "-ldflags=-s -w", only the build information tells whether
// -w belongs to the value. A list that it does not have is an error.
func parseUnquoted(line string, settings []debug.BuildSetting) (cmdline.Arguments, error) {
	const keptSpace = "\x00"
	line = goFolder.ReplaceAllString(line, "go ")
	for _, s := range settings {
		for _, head := range []string{s.Key + "=", s.Key + " "} {
			line = strings.ReplaceAll(line, head+s.Value, head+strings.ReplaceAll(s.Value, " ", keptSpace))
		}
	}
	words := strings.Split(line, " ")
	for i, word := range words {
		words[i] = strings.ReplaceAll(word, keptSpace, " ")
	}
	typed, isGoTest := cmdline.GoTestArguments(words)
	if !isGoTest {
		return typed, errNotGoTest
	}
	for _, f := range typed.GoFlags(listFlags...) {
		if !slices.Contains(settings, debug.BuildSetting{Key: "-" + f.Name, Value: f.Value}) {
			return typed, fmt.Errorf("ps does not show where the value of -%s ends. Put that flag into GOFLAGS, or add it below", f.Name)
		}
	}
	return typed, nil
}

// spelledAs returns the name that a folder has in a path below it, which may lead through a symbolic link. The go command has
// used that name, and it is a part of the keys of the build cache.
func spelledAs(dir, below string) string {
	wanted, err := os.Stat(dir)
	for ; err == nil && below != filepath.Dir(below); below = filepath.Dir(below) {
		if info, err := os.Stat(below); err == nil && os.SameFile(info, wanted) {
			return below
		}
	}
	return dir
}
