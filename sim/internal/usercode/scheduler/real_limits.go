package scheduler

import (
	"fmt"
	"os"
	"runtime/debug"
	"syscall"
)

// realLimits has what the real machine lacks if a system call fails with one of these errors.
var realLimits = map[error]string{
	syscall.EMFILE: `file descriptors. Close the files that a shared variable keeps, or raise "ulimit -n"`,
	syscall.ENFILE: "file descriptors. Close the files that a shared variable keeps",
	syscall.ENOSPC: "disk space. Free some, and remove in each run what it writes",
	syscall.EDQUOT: "its disk quota. Free some space, and remove in each run what it writes",
	syscall.EFBIG:  `room in a file. Remove in each run what it writes, or raise "ulimit -f"`,
}

// CallFails implements runtimehook.System. The caller still gets its error, because it may hold a lock of the standard
// library, but the run is not judged.
func (sys *system) CallFails(err error, fd uintptr) {
	lacks, isLimit := realLimits[err]
	if !isLimit || sys.machine.unjudged.Load() || err == syscall.ENOSPC && isAlwaysFull(fd) {
		return
	}
	what := fmt.Sprintf("%s got the error %q, because the real machine has run out of %s", sys.machine.Name, err, lacks)
	sys.machine.scheduler.fail(ErrLimit, what, string(debug.Stack()))
}

// isAlwaysFull reports whether a descriptor is of the device with which tests make a write fail.
func isAlwaysFull(fd uintptr) bool {
	name, _ := os.Readlink(fmt.Sprint("/proc/self/fd/", fd)) // any other has no such name
	return name == "/dev/full"
}
