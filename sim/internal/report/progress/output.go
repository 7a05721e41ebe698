package progress

import (
	"fmt"
	"os"
	"sync"

	"driftlock/internal/textio/terminal"
)

// These are other handles than os.Stdout and os.Stderr. Code in a run may print, and must not wait for a lock that a goroutine
// outside the run holds.
var (
	stdout = sync.OnceValue(func() *os.File { return os.NewFile(os.Stdout.Fd(), "stdout") })
	stderr = sync.OnceValue(func() *os.File { return os.NewFile(os.Stderr.Fd(), "stderr") })
)

// ToStderr returns a function that prints lines with a prefix.
func ToStderr(prefix string) func(line string) {
	return func(line string) { fmt.Fprintf(stderr(), "%s: %s\n", prefix, terminal.Text(line)) }
}

// ToTestOutput is ToStderr for a test. Without -v, go test holds its output back until the package ends, so the lines go to the
// terminal if there is one.
func ToTestOutput(prefix string, isVerbose bool) func(line string) {
	return func(line string) {
		to := stdout()
		if !isVerbose {
			if tty, err := os.OpenFile("/dev/tty", os.O_WRONLY, 0); err == nil {
				defer tty.Close()
				to = tty
			}
		}
		fmt.Fprintf(to, "%s: %s\n", prefix, terminal.Text(line))
	}
}
