package scheduler

import (
	"os"
	"os/exec"
	"syscall"
	"testing"

	"driftlock/internal/testkit/machines"
)

// A SIGTERM that got through would end the test binary.
func TestSignalToItself(t *testing.T) {
	raised := countCalls(t, &computer{}, "raise terminated", func() {
		for _, pid := range []int{os.Getpid(), syscall.Getpid()} {
			self, _ := os.FindProcess(pid)
			equal(t, "Signal", self.Signal(syscall.SIGTERM), nil)
			equal(t, "Kill", syscall.Kill(pid, syscall.SIGTERM), nil)
			equal(t, "Tgkill", syscall.Tgkill(pid, pid, syscall.SIGTERM), nil)
		}
	})
	equal(t, "signals", raised, 6)
}

// These signals do nothing if they get through.
func TestSignalToGroup(t *testing.T) {
	raised := countCalls(t, &computer{}, "raise signal 0", func() {
		for _, pid := range []int{0, -syscall.Getpgrp(), -os.Getpid()} {
			equal(t, "Kill", syscall.Kill(pid, 0), nil)
		}
	})
	equal(t, "signals", raised, 3)
}

func TestSignalToChild(t *testing.T) {
	machines.Need(t)
	child := exec.Command("sleep", "30")
	equal(t, "Start", child.Start(), nil)
	simulate(t, 1, func() { equal(t, "Kill", child.Process.Kill(), nil) })
	equal(t, "the child was killed", child.Wait() != nil, true)
}
