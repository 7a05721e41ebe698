package gotest

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"syscall"

	"driftlock/internal/fullsim/overlay"
	"driftlock/internal/textio/cmdline"
)

// AsksForHelp reports whether the arguments of "replay test" have -h or -help.
func AsksForHelp(args []string) bool {
	_, args = cutDirectory(args)
	return hasGoFlag(args, "h") || hasGoFlag(args, "help")
}

// Run is the command "replay test". If go test fails, the error has its exit status.
func Run(args []string, stdout, stderr io.Writer) error {
	dir, args := cutDirectory(args)
	if hasGoFlag(args, "overlay") {
		return overlay.ErrOtherOverlay
	}
	build, err := prepare(dir, stderr)
	if err != nil {
		return err
	}
	build.Env = append(build.Env, cmdline.ReplayVariable+"="+cmdline.Join(cmdline.ReplayWords()...))
	if len(args) > 0 && hasGoFlag(args[:1], "env") {
		if len(args) > 1 {
			return fmt.Errorf("--env runs no test, so leave out %s", cmdline.Join(args[1:]...))
		}
		return printExports(stdout, build.Environment())
	}
	if err := build.CheckCoverage(cmdline.ParseArguments(args)); err != nil {
		return err
	}
	if !mayBeDebugged(args) {
		build.OmitDebugInfo()
	}
	build.Env = append(build.Env, cmdline.FlagsVariable+"="+cmdline.ParseArguments(args).RerunFlags())
	line := Parse(build.UserFlags(), args)
	if line.HidesPasses() {
		filter := NewFilter(stdout)
		defer filter.Flush()
		args, stdout = ShowingPasses(args), filter
	}
	test := build.Command("test", args...)
	test.Dir = dir
	test.Stdin, test.Stdout, test.Stderr = os.Stdin, stdout, stderr
	return line.RecordExit(dir, func() error {
		err := RunGo(test)
		if errors.Is(err, syscall.EPIPE) { // exec returns the error of its copy only if the tests have passed
			return nil
		}
		return err
	})
}

// prepare is overlay.Prepare, and turns a signal that comes meanwhile into an error.
func prepare(dir string, progress io.Writer) (*overlay.Build, error) {
	signals, stop := catchSignals()
	build, err := overlay.Prepare(dir, progress)
	stop()
	if s, hasCome := <-signals; hasCome {
		return nil, fmt.Errorf("no test has run: %v", s)
	}
	return build, err
}

// mayBeDebugged reports whether the arguments of "go test" keep the test binary or hand it to another program.
func mayBeDebugged(args []string) bool {
	return hasGoFlag(args, "c") || hasGoFlag(args, "o") || hasGoFlag(args, "exec")
}

// cutDirectory takes off the flag -C, which the go command allows only in first place.
func cutDirectory(args []string) (dir string, rest []string) {
	if len(args) == 0 || !hasGoFlag(args[:1], "C") {
		return "", args
	}
	if _, dir, ok := strings.Cut(args[0], "="); ok {
		return dir, args[1:]
	}
	if len(args) == 1 {
		return "", args // the go command says what is missing
	}
	return args[1], args[2:]
}

// hasGoFlag reports whether the go command gets a flag. What follows -args is for the test binary.
func hasGoFlag(args []string, name string) bool {
	if i := slices.Index(args, "-args"); i >= 0 {
		args = args[:i]
	}
	return slices.ContainsFunc(args, func(arg string) bool {
		flag, _, _ := strings.Cut(arg, "=")
		return flag == "-"+name || flag == "--"+name
	})
}

func printExports(w io.Writer, env []string) error {
	for _, setting := range env {
		name, value, _ := strings.Cut(setting, "=")
		if _, err := fmt.Fprintf(w, "export %s=%s\n", name, cmdline.Quote(value)); err != nil {
			return err
		}
	}
	return nil
}
