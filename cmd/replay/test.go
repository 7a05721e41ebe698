package main

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"driftlock/cmd/replay/internal/gotest"
	"driftlock/internal/cmdline"
	"driftlock/internal/overlay"

	"github.com/spf13/cobra"
)

func testCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "test [arguments of go test]",
		Short: "Run go test with drifting clocks and repeatable runs for unmodified code",
		Long: `test runs "go test" with a build overlay of the standard library. In tests that use
package simtest, all code then runs on its simulated machine, dependencies included:
package time shows that machine's clocks, a pause or crash stops its goroutines, net.Dial
reaches the simulated servers, the default logger writes into the trace, and the seed
decides goroutine order and randomness. With simtest.OwnVariables, each program has its
own package variables.

The Go installation is not changed. The first run compiles the standard library and your
dependencies again. The overlay is kept in the user's cache folder, or in DRIFTLOCK_CACHE.

A version of Go with which Driftlock is not tested is refused. DRIFTLOCK_UNTESTED_GO=1
tries it, after a self-test of the scheduler and of repetition.

The warnings of tests that pass are printed, also without -v and for a cached result.

The exit status is that of "go test".`,
		Example: `  {replay} test ./...
  {replay} test -race -run TestWorker ./worker -rapid.checks=10000
  (eval "$({replay} test --env)"; dlv test ./worker)`,
		DisableFlagParsing:    true,
		DisableFlagsInUseLine: true,
		RunE:                  runGoTest,
	}
	cmd.Flags().Bool("env", false, "print the environment with which an editor or delve builds the same way")
	return cmd
}

func runGoTest(cmd *cobra.Command, args []string) error {
	dir, args := cutDirectory(args)
	switch {
	case hasGoFlag(args, "h"), hasGoFlag(args, "help"):
		return cmd.Help()
	case hasGoFlag(args, "overlay"):
		return overlay.ErrOtherOverlay
	}
	build, err := overlay.Prepare(dir, cmd.ErrOrStderr())
	if err != nil {
		return err
	}
	build.Env = append(build.Env, cmdline.ReplayVariable+"="+self())
	if len(args) > 0 && hasGoFlag(args[:1], "env") {
		if len(args) > 1 {
			return fmt.Errorf("--env runs no test, so leave out %s", cmdline.Join(args[1:]...))
		}
		return printExports(cmd.OutOrStdout(), build.Environment())
	}
	if !mayBeDebugged(args) {
		build.OmitDebugInfo()
	}
	line, out := gotest.Parse(build.UserFlags(), args), cmd.OutOrStdout()
	if line.HidesPasses() {
		filter := gotest.NewFilter(out)
		defer filter.Flush()
		args, out = gotest.ShowingPasses(args), filter
	}
	test := build.Command("test", args...)
	test.Dir = dir
	test.Stdin, test.Stdout, test.Stderr = os.Stdin, out, cmd.ErrOrStderr()
	return line.RecordExit(dir, func() error { return runWithSignals(test) })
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

// runWithSignals runs a command, and passes on the signals that would end this program before it.
func runWithSignals(cmd *exec.Cmd) error {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM, syscall.SIGQUIT)
	defer close(signals)
	defer signal.Stop(signals)
	if err := cmd.Start(); err != nil {
		return err
	}
	go func() {
		for s := range signals {
			cmd.Process.Signal(s) // it may have ended
		}
	}()
	return cmd.Wait()
}
