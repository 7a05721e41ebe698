// Command replay is cmd/replay for the tool line of a go.mod. It takes the same arguments, and compiles much sooner.
//
// A first "go tool replay test" compiles twice: the tool, and then the tests with the overlay. Only the tests need the
// simulator and go-redis. So this program has the command "test" alone, and builds cmd/replay when another is called.
package main

import (
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"driftlock/internal/fullsim/gotest"
	"driftlock/internal/textio/cmdline"
)

func main() {
	args := os.Args[1:]
	if len(args) > 0 && args[0] == "test" && !gotest.AsksForHelp(args[1:]) {
		signal.Ignore(syscall.SIGPIPE) // "replay test | head" is no error
		err := gotest.Run(args[1:], os.Stdout, os.Stderr)
		os.Exit(cmdline.ExitStatus(os.Stderr, err, "test"))
	}
	program, err := buildFullReplay()
	if err != nil {
		fmt.Fprintln(os.Stderr, "replay:", err)
		os.Exit(2)
	}
	os.Exit(runProgram(program))
}
