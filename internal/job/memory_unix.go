//go:build unix

package job

import (
	"math"
	"syscall"
)

// canAllocate reports whether the system grants this much more memory. Go ends a program whose allocation fails, so
// the question must come first. The mapping is never touched, and costs no memory.
func canAllocate(bytes int64) bool {
	if bytes > math.MaxInt {
		return false
	}
	mapping, err := syscall.Mmap(-1, 0, int(bytes), syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_PRIVATE|syscall.MAP_ANON)
	if err == nil {
		syscall.Munmap(mapping)
	}
	return err != syscall.ENOMEM
}
