// Package filelock lets one process at a time use a file or a folder, on Linux and macOS.
package filelock

import "os"

// Try locks an open file until it is closed or the process ends, even by a kill. It reports false if another process has the
// lock, or has removed the file since it was opened.
func Try(f *os.File) bool { return flock(f) && !wasRemoved(f) }

func wasRemoved(f *os.File) bool {
	opened, _ := f.Stat() // SameFile is false after an error
	current, _ := os.Stat(f.Name())
	return !os.SameFile(opened, current)
}
