package progress

import (
	"fmt"
	"os"
	"sync"
)

// These are other handles than os.Stdout and os.Stderr. Code in a run may print, and must not wait for a lock that a goroutine
// outside the run holds.
var (
	stdout = sync.OnceValue(func() *os.File { return os.NewFile(os.Stdout.Fd(), "stdout") })
	stderr = sync.OnceValue(func() *os.File { return os.NewFile(os.Stderr.Fd(), "stderr") })
)

// ToStderr returns a function that prints lines with a prefix.
func ToStderr(prefix string) func(line string) {
	return func(line string) { fmt.Fprintf(stderr(), "%s: %s\n", prefix, line) }
}

// ToTestOutput is ToStderr for a test. Without -v, go test holds its output back until the package ends, so the lines go to the
// terminal if there is one.
func ToTestOutput(prefix string, isVerbose bool) func(line string) {
	return func(line string) {
		to := stdout()
		if !isVerbose {
			if terminal, err := os.OpenFile("/dev/tty", os.O_WRONLY, 0); err == nil {
				defer terminal.Close()
				to = terminal
			}
		}
		fmt.Fprintf(to, "%s: %s\n", prefix, line)
	}
}
