package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"

	"driftlock/internal/testkit"
)

func TestToolCompilesNoSimulator(t *testing.T) {
	out, err := goCommand("list", "-deps", ".")
	if err != nil {
		t.Fatal(err)
	}
	for _, large := range []string{"driftlock/sim/scenario", "driftlock/redlock", "github.com/redis/go-redis/v9"} {
		if slices.Contains(strings.Fields(string(out)), large) {
			t.Errorf("the tool imports %s, so a first test compiles that twice", large)
		}
	}
}

func TestToolHasEveryCommand(t *testing.T) {
	testkit.Thorough(t)
	t.Setenv("DRIFTLOCK_CACHE", t.TempDir())
	tool := filepath.Join(t.TempDir(), "mine.exe")
	if _, err := goCommand("build", "-o", tool, "."); err != nil {
		t.Fatal(err)
	}
	expect := func(dir, args string, status int, want string, env ...string) {
		cmd := exec.Command(tool, strings.Fields(args)...)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), env...)
		out, _ := cmd.CombinedOutput()
		if got := cmd.ProcessState.ExitCode(); got != status || !strings.Contains(string(out), want) {
			t.Errorf("replay %s: exit status %d, want %d and %q in\n%s", args, got, status, want, out)
		}
	}
	var shards sync.WaitGroup
	for range 2 { // both build the full program
		shards.Go(func() { expect(".", "scenarios", 0, "mine.exe run NAME") })
	}
	shards.Wait()
	expect(".", "run no-such-scenario", 2, "mine.exe run --help")
	expect(".", "test -h", 0, "The exit status is that of", "GOARCH=s390x")

	outside := t.TempDir()
	expect(outside, "test -overlay=mine.json", 2, "leave yours out")
	expect(outside, "test", 1, "go.mod")
	expect(outside, "search", 2, "go install driftlock/cmd/replay")

	if runtime.GOOS == "windows" {
		return
	}
	// This go command sends SIGTERM to the tool, which must not die of it: "go tool" would then exit with 0.
	script := "#!/bin/sh\nkill $PPID\nsleep 1\nexit 1\n"
	if err := os.WriteFile(filepath.Join(outside, "go"), []byte(script), 0o777); err != nil {
		t.Fatal(err)
	}
	path := "PATH=" + outside + ":" + os.Getenv("PATH")
	expect(".", "merge", 2, "building driftlock/cmd/replay", path)
	expect(".", "test", 2, "no test has run", path)
}
