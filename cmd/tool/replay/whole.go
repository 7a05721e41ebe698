package main

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"

	"driftlock/cmd/internal/gotest"
	"driftlock/internal/overlay"
)

const wholePackage = "driftlock/cmd/replay"

// wholeReplay returns the executable of cmd/replay, as the current module builds it. "go run" would not do, because it
// turns every exit status into 1.
func wholeReplay() (string, error) {
	cache, err := overlay.CacheDir()
	if err != nil {
		return "", err
	}
	// The build IDs change with the source, the flags and the toolchain. The version is what --version prints.
	const identity = "{{.BuildID}} {{with .Module}}{{.}}{{end}}"
	packages, err := goCommand("list", "-export", "-deps", "-f", identity, wholePackage)
	if err != nil {
		return "", err
	}
	program := filepath.Join(cache, fmt.Sprintf("replay-%.8x", sha256.Sum256(packages)), "replay.exe")
	return program, overlay.EnsureProgram(program, func(draft string) error {
		_, err := goCommand("build", "-ldflags=-s -w", "-o", draft, wholePackage)
		return err
	})
}

// goCommand runs a go command that builds for this computer, as "go tool" does, and returns its output.
func goCommand(args ...string) ([]byte, error) {
	var stderr strings.Builder
	cmd := exec.Command("go", args...)
	cmd.Env = append(os.Environ(), "GOOS="+runtime.GOOS, "GOARCH="+runtime.GOARCH)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("building %s: %w\n%sRun this in a module that requires Driftlock, after \"go mod tidy\". "+
			"There, \"go install %[1]s\" makes a replay that works in any folder", wholePackage, err, &stderr)
	}
	return out, nil
}

// become runs a program in place of this one. It gets this one's name too, so its messages say "go tool replay".
func become(program string) error {
	if runtime.GOOS != "windows" {
		return syscall.Exec(program, os.Args, os.Environ())
	}
	child := &exec.Cmd{Path: program, Args: os.Args, Stdin: os.Stdin, Stdout: os.Stdout, Stderr: os.Stderr}
	return gotest.RunWithSignals(child)
}
