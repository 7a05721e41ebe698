package replay

import (
	"driftlock/internal/fullsim/gotest"
	"driftlock/internal/textio/terminal"

	"github.com/spf13/cobra"
)

func testCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "test [arguments of go test]",
		Short: "Run go test in full simulation: time, goroutines and TCP too",
		Long: `test runs "go test" in full simulation. Use it for code that calls time.Now or
net.Dial, or starts goroutines, and so cannot be controlled through an injected
clock alone. A test package gets the same from plain "go test" if it imports
driftlock/sim/simtest/full.

In tests that use package simtest, all code then runs on its simulated machine,
dependencies included. Package time shows that machine's clocks, a pause or
crash stops its goroutines, and net.Dial reaches the simulated servers. The seed
decides goroutine order and randomness, and the default logger writes into the
trace. With simtest.OwnVariables, each program also has its own package
variables.

Full simulation uses a build overlay of the standard library, so your Go
installation is not changed. The first run takes minutes, because it compiles
the standard library and your dependencies again. The overlay is kept in your
cache directory, or in DRIFTLOCK_CACHE. A version of Go that Driftlock is not
tested with is refused; DRIFTLOCK_UNTESTED_GO=1 tries it after a self-test.

The exit status is that of "go test".`,
		Example: `  # Run all tests in full simulation.
  {replay} test ./...

  # Pass any flags of go test and rapid.
  {replay} test -race -run TestWorker ./worker -rapid.checks=10000

  # Debug a test with delve.
  (eval "$({replay} test --env)"; dlv test ./worker)`,
		DisableFlagParsing:    true,
		DisableFlagsInUseLine: true,
		RunE:                  runGoTest,
	}
	cmd.Flags().Bool("env", false, "print the environment with which an editor or delve builds the same way")
	return cmd
}

func runGoTest(cmd *cobra.Command, args []string) error {
	if gotest.AsksForHelp(args) {
		return cmd.Help()
	}
	// What tests print is passed on as go test would, with its colours.
	return gotest.Run(args, terminal.Raw(cmd.OutOrStdout()), terminal.Raw(cmd.ErrOrStderr()))
}
