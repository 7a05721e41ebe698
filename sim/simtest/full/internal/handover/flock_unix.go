//go:build linux || darwin

package handover

import (
	"os"
	"syscall"
)

// flock locks a file until it is closed, and reports false if another process has it. On a file system without locks, builds
// run side by side.
func flock(f *os.File) bool {
	return syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) != syscall.EWOULDBLOCK
}
