package main

import (
	"os/exec"
	"runtime"
	"syscall"
)

// endWithParent has the kernel kill a child if this program is killed. The calling goroutine must start the child.
func endWithParent(child *exec.Cmd) {
	runtime.LockOSThread() // the kernel watches the thread that starts the child
	child.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
}
