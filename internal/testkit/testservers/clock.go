package testservers

import (
	_ "embed"
	"encoding/binary"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"time"
)

// RedisClock is the name in DRIFTLOCK_REQUIRE for what NewWithClock needs: Linux, a C compiler, and Redis 7 or later.
const RedisClock Kind = "redis-clock"

//go:embed preload/clock.c
var clockSource string

// A Clock is the wall clock of one Redis process. It stands still between calls of Set.
type Clock struct{ file *os.File }

// Set makes the clock show a time. No request may be in flight.
func (c Clock) Set(t testing.TB, now time.Time) {
	t.Helper()
	_, err := c.file.WriteAt(binary.NativeEndian.AppendUint64(nil, uint64(now.UnixNano())), 0)
	if err != nil {
		t.Fatal(err)
	}
}

// NewWithClock is New for a Redis whose wall clock the test sets. The machine's clock does not change.
func NewWithClock(t testing.TB, now time.Time, args ...string) (*Server, Clock) {
	t.Helper()
	Need(t, RedisClock, checkClockSupport())
	dir := t.TempDir()
	library := filepath.Join(dir, "clock.so")
	compile := exec.Command("cc", "-shared", "-fPIC", "-o", library, "-x", "c", "-")
	compile.Stdin = strings.NewReader(clockSource)
	Need(t, RedisClock, do(compile))

	file, err := os.Create(filepath.Join(dir, "clock"))
	Need(t, RedisClock, err)
	t.Cleanup(func() { file.Close() })
	clock := Clock{file}
	clock.Set(t, now)

	server, err := start(Redis, args, []string{"LD_PRELOAD=" + library, "DRIFTLOCK_CLOCK_FILE=" + file.Name()})
	Need(t, RedisClock, err)
	t.Cleanup(server.Stop)
	return server, clock
}

// checkClockSupport returns ErrMissing if this computer lacks a part of RedisClock.
func checkClockSupport() error {
	if runtime.GOOS != "linux" {
		return fmt.Errorf("%w: setting the clock of one process needs Linux", ErrMissing)
	}
	if _, err := program("cc"); err != nil {
		return err
	}
	path, err := Redis.redis()
	if err != nil {
		return err
	}
	version, err := exec.Command(path, "--version").Output()
	if err != nil {
		return err
	}
	return checkClockVersion(string(version))
}

// checkClockVersion returns ErrMissing unless the server that prints this version suits NewWithClock.
func checkClockVersion(version string) error {
	switch {
	case regexp.MustCompile(` v=[0-6]\.`).MatchString(version):
		return fmt.Errorf("%w: redis-server is older than Redis 7", ErrMissing)
	case regexp.MustCompile(`^Valkey server v=(9\.[1-9]|\d\d)`).MatchString(version):
		// It reads the wall clock once a millisecond, and adds monotonic time in between. A probe could miss that.
		return fmt.Errorf("%w: redis-server is Valkey 9.1 or later, whose clock cannot be stopped", ErrMissing)
	}
	return nil
}
