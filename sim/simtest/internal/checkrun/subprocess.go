package checkrun

import (
	"errors"
	"flag"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"driftlock/internal/textio/cmdline"
	"driftlock/sim/simtest/internal/savedfile"
)

// This file runs a test again in another process, which does not outlive this one for long.

// stopPipeVariable tells a process that the end of its standard input is the order to stop.
const stopPipeVariable = "DRIFTLOCK_STOP_PIPE"

// stopGrace is how long a subprocess has to end by itself when its parent no longer waits for it.
const stopGrace = 10 * time.Second

// isDismissed says that the parent of this process has ordered it to stop.
var isDismissed atomic.Bool

func init() {
	if os.Getenv(stopPipeVariable) == "" {
		return
	}
	os.Unsetenv(stopPipeVariable)
	go func() {
		io.Copy(io.Discard, os.Stdin) // until the parent closes it, or dies
		isDismissed.Store(true)
		time.Sleep(stopGrace)
		if self, err := os.FindProcess(os.Getpid()); err == nil { // os.Exit might end only a simulated program
			self.Kill()
		}
	}()
}

// A subprocess is the test binary, started again for one test.
type subprocess struct {
	Cmd      *exec.Cmd
	stopPipe io.Closer
	Err      error // of its start, or its end
}

// testAgain prepares a subprocess with the same flags and some more. Those of go test would make it overwrite logs and
// profiles.
func testAgain(t *testing.T, timeout time.Duration, flags ...string) *subprocess {
	args := cmdline.Words(cmdline.OwnFlags())
	flag.Visit(func(f *flag.Flag) {
		if !cmdline.IsOwnFlag(f.Name) && !strings.HasPrefix(f.Name, "test.") || f.Name == "test.short" {
			args = append(args, "-"+f.Name+"="+f.Value.String())
		}
	})
	args = append(args, "-test.run="+cmdline.RunPattern(t.Name()), "-test.timeout="+timeout.String())
	binary, err := os.Executable()
	cmd := exec.Command(binary, append(args, flags...)...)
	cmd.Err = errors.Join(err, cmd.Err)
	cmd.Env, cmd.Dir = append(os.Environ(), stopPipeVariable+"=1"), savedfile.Home
	return &subprocess{Cmd: cmd}
}

func (p *subprocess) Start() {
	p.stopPipe, p.Err = p.Cmd.StdinPipe()
	if p.Err == nil {
		p.Err = p.Cmd.Start()
	}
}

func (p *subprocess) isRunning() bool { return p.Err == nil && p.Cmd.ProcessState == nil }

// Dismiss tells it to stop.
func (p *subprocess) Dismiss() {
	if p.stopPipe != nil {
		p.stopPipe.Close()
	}
}

// Wait kills it if it still runs at some time, unless that is zero.
func (p *subprocess) Wait(until time.Time) {
	if !p.isRunning() {
		return
	}
	if !until.IsZero() {
		killer := time.AfterFunc(time.Until(until), func() { p.Cmd.Process.Kill() })
		defer killer.Stop()
	}
	p.Err = p.Cmd.Wait()
}
