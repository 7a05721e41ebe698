//go:build linux || darwin

package filelock

import (
	"os"
	"syscall"
)

// flock reports false if another process has the file. On a file system without locks, every process gets it.
func flock(f *os.File) bool {
	return syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) != syscall.EWOULDBLOCK
}
