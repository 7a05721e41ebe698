package main

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"syscall"
	"time"

	"driftlock/internal/fullsim/gotest"
	"driftlock/internal/fullsim/overlay"
	"driftlock/internal/textio/cmdline"
)

const fullPackage = "driftlock/cmd/replay"

// buildFullReplay returns the executable of cmd/replay, as the current module builds it. "go run" would not do, because it
// turns every exit status into 1.
func buildFullReplay() (string, error) {
	cache, err := overlay.CacheDir()
	if err != nil {
		return "", err
	}
	const silence = 5 * time.Second
	notice := time.AfterFunc(silence, func() { fmt.Fprintln(os.Stderr, "replay: compiling the simulator for this command") })
	defer notice.Stop()
	// The build IDs change with the source, the flags and the toolchain. The version is what --version prints.
	const identity = "{{.BuildID}} {{with .Module}}{{.}}{{end}}"
	packages, err := goCommand("list", "-export", "-deps", "-f", identity, fullPackage)
	if err != nil {
		return "", err
	}
	program := filepath.Join(cache, fmt.Sprintf("replay-%.8x", sha256.Sum256(packages)), "replay.exe")
	return program, overlay.EnsureProgram(program, func(draft string) error {
		_, err := goCommand("build", "-ldflags=-s -w", "-o", draft, fullPackage)
		return err
	})
}

// goCommand runs a go command that builds for this computer, as "go tool" does, and returns its output.
func goCommand(verb string, args ...string) ([]byte, error) {
	var stdout, stderr bytes.Buffer
	cmd := exec.Command("go", append([]string{verb, "-json=false"}, args...)...) // GOFLAGS may have -json
	cmd.Env = append(overlay.CompilerEnvironment(), "GOOS="+runtime.GOOS, "GOARCH="+runtime.GOARCH)
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := gotest.RunGo(cmd); err != nil {
		return nil, fmt.Errorf("building %s: %w\n%sTo use replay outside of a module that requires Driftlock, "+
			"run \"go install %[1]s\" in one", fullPackage, err, &stderr)
	}
	return stdout.Bytes(), nil
}

// runProgram runs a program with this one's arguments, and returns the exit status. The program gets this one's name too, so
// its messages say "go tool replay".
//
// It runs as a child, because "go tool" exits with 0 if a signal ends its tool. A search that is killed for lack of memory
// would then seem to have found no violation.
func runProgram(program string) (status int) {
	child := &exec.Cmd{Path: program, Args: os.Args, Stdin: os.Stdin, Stdout: os.Stdout, Stderr: os.Stderr}
	endWithParent(child)
	err := gotest.RunWithSignals(child)
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && !exit.Exited() {
		fmt.Fprintf(os.Stderr, "replay: the command did not finish (%v)\n", exit)
		return 128 + int(exit.Sys().(syscall.WaitStatus).Signal()) // as a shell reports it
	}
	return cmdline.ExitStatus(os.Stderr, err)
}
