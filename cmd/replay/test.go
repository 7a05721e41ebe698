package main

import (
	"driftlock/cmd/internal/gotest"

	"github.com/spf13/cobra"
)

func testCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "test [arguments of go test]",
		Short: "Run go test with drifting clocks and repeatable runs for unmodified code",
		Long: `test runs "go test" with a build overlay of the standard library. In tests that use
package simtest, all code then runs on its simulated machine, dependencies included:
package time shows that machine's clocks, a pause or crash stops its goroutines, net.Dial
reaches the simulated servers, the default logger writes into the trace, and the seed
decides goroutine order and randomness. With simtest.OwnVariables, each program has its
own package variables.

The Go installation is not changed. The first run compiles the standard library and your
dependencies again. The overlay is kept in the user's cache folder, or in DRIFTLOCK_CACHE.

A version of Go with which Driftlock is not tested is refused. DRIFTLOCK_UNTESTED_GO=1
tries it, after a self-test of the scheduler and of repetition.

The warnings of tests that pass are printed, also without -v and for a cached result.

The exit status is that of "go test".`,
		Example: `  {replay} test ./...
  {replay} test -race -run TestWorker ./worker -rapid.checks=10000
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
	return gotest.Run(args, cmd.OutOrStdout(), cmd.ErrOrStderr())
}
