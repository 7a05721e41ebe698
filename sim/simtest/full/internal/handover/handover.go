// Package handover replaces a test binary that plain "go test" has built by the same tests on simulated machines.
//
// It reads the command line of the go command (parent.go), and keeps the flags that decide the build (recipe.go). It builds
// the package with those and the overlay (build.go), into a cache (store.go). Then it calls exec, so the go command still
// sees one process, with its output, its profiles and its log for the test cache.
package handover

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"driftlock/internal/textio/cmdline"
)

// Run returns only if there can be no handover. The error has the reason, and a command that works.
func Run() error {
	err := replaceProcess()
	if errors.Is(err, errTimeout) {
		fmt.Fprintln(os.Stderr, "driftlock:", err)
		os.Exit(1)
	}
	os.Args = uncached(os.Args) // a test may skip without machines, and have them the next time
	return fmt.Errorf("this package imports simtest/full, but could not start full simulation: %w\nRun this in its module:\n\t%s",
		err, cmdline.TestNamed("").OnMachines())
}

// successorFolder is beside the ordinary binary, in the work folder that the go command removes. Each run has its own copy
// there, so that a later build does not change the binary from which it starts its workers.
const successorFolder = "driftlock-machines"

func replaceProcess() error {
	began := time.Now()
	own := cmdline.ParseArguments(os.Args[1:]) // package flag has not parsed them yet
	folder, name := filepath.Split(os.Args[0])
	switch {
	case runtime.GOOS != "linux" && runtime.GOOS != "darwin":
		return errors.New("importing that package works only on Linux and macOS")
	case filepath.Base(folder) == successorFolder:
		return errors.New("the go command has ignored the overlay of the standard library")
	}
	r, err := ownRecipe()
	if err != nil {
		return err
	}
	os.Setenv(cmdline.FlagsVariable, r.typed.RerunFlags())
	if err := r.check(own); err != nil {
		return err
	}

	timeout, _ := time.ParseDuration(own.Value("timeout")) // 0: none
	ctx, cancel := buildContext(began, timeout)
	defer cancel()
	args := slices.Clone(os.Args)
	args[0] = filepath.Join(folder, successorFolder, name)
	var isRebuild atomic.Bool
	notice := time.AfterFunc(silence, func() { announceBuild(r.typed, isRebuild.Load()) })
	err = r.build(ctx, args[0], &isRebuild)
	notice.Stop()
	if err != nil {
		return err
	}
	isCacheable := own.Value("testlogfile") != ""
	if isCacheable && r.wasEditedSince(firstBuildBegan(folder)) { // the go command would cache the result under the old source
		args = uncached(args)
	}
	if left := timeForTests(timeout, time.Since(began)); left < timeout {
		fmt.Fprintf(os.Stderr, "driftlock: the build has left %v of -timeout for the tests. The next run has all of it.\n", left)
		args = withTimeout(args, left)
	}
	return execute(args)
}

// firstBuildBegan returns when the go command wrote the main package into the binary's folder, which it does before it compiles
// anything. Without that file it returns the zero time, so that all source counts as edited.
func firstBuildBegan(folder string) time.Time {
	info, err := os.Stat(filepath.Join(folder, "_testmain.go"))
	if err != nil {
		return time.Time{}
	}
	return info.ModTime()
}

// execute runs a binary in place of this one. An earlier init function may have left the package's folder, and will do so again.
func execute(args []string) error {
	if dir, err := os.Getwd(); err == nil && os.Chdir(os.Getenv("PWD")) == nil {
		defer os.Chdir(dir)
	}
	os.Setenv(cmdline.ReplayVariable, cmdline.WithoutReplay)
	return fmt.Errorf("starting %s: %w", args[0], syscall.Exec(args[0], args, os.Environ()))
}

// uncached returns the arguments of a test binary that writes no log, without which the go command caches no result.
func uncached(args []string) []string {
	return slices.DeleteFunc(slices.Clone(args), func(arg string) bool { return strings.HasPrefix(arg, "-test.testlogfile=") })
}

// silence is how long a build may take without a message.
const silence = 5 * time.Second

// announceBuild also writes to the terminal if the go command holds back the output of the test binary.
func announceBuild(typed cmdline.Arguments, isRebuild bool) {
	text := "driftlock: compiling for full simulation. The first build takes minutes, and later ones compile only what has changed."
	if isRebuild {
		text = "driftlock: compiling what has changed, for full simulation."
	}
	fmt.Fprintln(os.Stderr, text)
	if !typed.HidesPasses() {
		return
	}
	if terminal, err := os.OpenFile("/dev/tty", os.O_WRONLY, 0); err == nil {
		fmt.Fprintln(terminal, text)
		terminal.Close()
	}
}

// leeway is how long after -timeout the go command lets a test binary live, less some time for a message.
const leeway = 55 * time.Second

var errTimeout = errors.New("the build for full simulation has taken over half of -timeout, so no test has run")

// usualTimeout is the default of go test. A first build may outlast it, so no advice is that short.
const usualTimeout = 10 * time.Minute

// buildContext ends when the tests would have less than half of their time.
func buildContext(began time.Time, timeout time.Duration) (context.Context, context.CancelFunc) {
	if timeout <= 0 {
		return context.WithCancel(context.Background())
	}
	cause := fmt.Errorf("%w. Run the test again, and the build goes on from here. To give it more time, pass %s",
		errTimeout, cmdline.TimeoutLongerThan(max(timeout, usualTimeout)))
	return context.WithDeadlineCause(context.Background(), began.Add(leeway+timeout/2), cause)
}

// timeForTests returns the timeout with which the tests end before the go command kills them.
func timeForTests(timeout, build time.Duration) time.Duration {
	left := (timeout + leeway - build).Truncate(time.Second)
	return min(timeout, max(left, time.Second))
}

func withTimeout(args []string, timeout time.Duration) []string {
	const flag = "-test.timeout="
	args = slices.Clone(args)
	for i, arg := range args {
		if strings.HasPrefix(arg, flag) {
			args[i] = flag + timeout.String()
		}
	}
	return args
}
