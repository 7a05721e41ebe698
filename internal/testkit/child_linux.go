package testkit

import (
	"os/exec"
	"runtime"
	"syscall"
)

// StartChild starts cmd. On Linux, the kernel kills the process when this one has ended, because a test binary that is
// killed runs no clean-up.
//
// Linux kills it even when only the thread that started it ends. So one thread that never ends
// starts all of them.
func StartChild(cmd *exec.Cmd) error {
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{}
	}
	cmd.SysProcAttr.Pdeathsig = syscall.SIGKILL
	done := make(chan error)
	starts <- func() { done <- cmd.Start() }
	return <-done
}

var starts = make(chan func())

func init() {
	go func() {
		runtime.LockOSThread()
		for f := range starts {
			f()
		}
	}()
}
