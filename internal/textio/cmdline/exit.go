package cmdline

import (
	"fmt"
	"io"
	"slices"
)

// ExitStatus returns the status for the error of one of replay's commands. It prints the error, unless that has an exit
// status of its own: such a command has said why it failed.
func ExitStatus(stderr io.Writer, err error, command ...string) int {
	if err == nil {
		return 0
	}
	// A wrapped status has more to say, and that of a process which was killed is negative.
	if exit, ok := err.(interface{ ExitCode() int }); ok && exit.ExitCode() > 0 {
		return exit.ExitCode()
	}
	fmt.Fprintf(stderr, "replay: %v\nFor help: %s --help\n", err, Join(slices.Concat(ReplayWords(), command)...))
	return 2
}
