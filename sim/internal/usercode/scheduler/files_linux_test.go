package scheduler

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"driftlock/internal/runtimehook"
	"driftlock/internal/testkit/machines"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// timesOpen returns how many descriptors of this process are of a path.
func timesOpen(path string) (n int) {
	for _, link := range must(filepath.Glob("/proc/self/fd/*")) {
		if target, _ := os.Readlink(link); target == path {
			n++
		}
	}
	return n
}

func TestFilesAreClosed(t *testing.T) {
	dir := must(filepath.EvalSymlinks(t.TempDir()))
	var shared *os.File
	c := computer{percent: 100, discards: true}
	c.run(t, func() { // its error is that a goroutine is left
		shared = must(os.Open(dir))
		must(os.Open(dir)).Close()
		must(os.Open(dir))
		must(os.OpenRoot(dir))
		onStack := must(os.Open(dir))
		defer onStack.Close()
		runtime.GC()
		equal(t, "open during the run", timesOpen(dir), 4)
		select {}
	})
	runtimehook.CloseFiles()
	equal(t, "open after it", timesOpen(dir), 1)
	equal(t, "closing the shared file", shared.Close(), nil)
}

// A logger may wrap descriptor 2 in a variable of its program. That must not close the test's standard error.
func TestWrappedDescriptorStaysOpen(t *testing.T) {
	dir := must(filepath.EvalSymlinks(t.TempDir()))
	inherited := must(os.Open(dir))
	defer inherited.Close()
	c := computer{percent: 100, discards: true}
	c.run(t, func() { os.NewFile(inherited.Fd(), "inherited") })
	runtimehook.CloseFiles()
	equal(t, "open after the run", timesOpen(dir), 1)
}

// withLimit lowers a limit of the process while f runs.
func withLimit(resource int, f func()) {
	var old syscall.Rlimit
	must(0, syscall.Getrlimit(resource, &old))
	must(0, syscall.Setrlimit(resource, &syscall.Rlimit{Max: old.Max}))
	defer syscall.Setrlimit(resource, &old)
	f()
}

func TestRealLimits(t *testing.T) {
	machines.Need(t)
	if os.Getenv("LIMITS") == "" { // the limits are those of the whole process
		cmd := exec.Command(os.Args[0], "-test.run=^TestRealLimits$")
		cmd.Env = append(os.Environ(), "LIMITS=1")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("%v: %s", err, out)
		}
		return
	}
	file := must(os.Create(filepath.Join(t.TempDir(), "file")))
	defer file.Close()
	for _, opens := range []func(){
		func() { os.Open(file.Name()) },
		func() { os.Pipe() },
		func() { syscall.Syscall(syscall.SYS_DUP, file.Fd(), 0, 0) },
		func() { syscall.Syscall6(syscall.SYS_DUP, file.Fd(), 0, 0, 0, 0, 0) },
	} {
		wantError(t, ErrLimit, "has run out of file descriptors", func() { withLimit(syscall.RLIMIT_NOFILE, opens) })
	}
	wantError(t, ErrLimit, "has run out of room in a file", func() {
		withLimit(syscall.RLIMIT_FSIZE, func() { file.WriteString("x") })
	})
	wantError(t, ErrLimit, "has run out of disk space", func() {
		runtimehook.Runtime.MachineSystem().(runtimehook.System).CallFails(syscall.ENOSPC, file.Fd())
	})
}

func TestOtherErrorsAreTheCodes(t *testing.T) {
	if _, err := os.Stat("/dev/full"); err != nil {
		t.Skip(err)
	}
	simulate(t, 1, func() {
		equal(t, "a write to /dev/full fails", errors.Is(os.WriteFile("/dev/full", []byte("x"), 0), syscall.ENOSPC), true)
		equal(t, "a long name fails", second(os.Open(strings.Repeat("x", 5000))) != nil, true)
	})
}
