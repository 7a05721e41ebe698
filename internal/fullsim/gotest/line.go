// Package gotest is the command "replay test". It runs go test with the overlay, shows the warnings of packages that pass,
// and records the exit status of a shard. It must not import the simulator: see cmd/tool/replay.
package gotest

import (
	"slices"

	"driftlock/internal/textio/cmdline"
)

// A Line is the command line of go test.
type Line struct{ cmdline.Arguments }

// Parse reads the flags of GOFLAGS and the arguments.
func Parse(goflags, args []string) Line {
	return Line{cmdline.ParseArguments(slices.Concat(goflags, args))}
}

// ShowingPasses returns arguments with which the go command is verbose, and the tests are not. The go command then prints
// all that a package has written, and keeps it with a cached result.
func ShowingPasses(args []string) []string {
	own, ofBinary := args, []string(nil)
	if i := slices.IndexFunc(args, func(arg string) bool { return arg == "-args" || arg == "--args" }); i >= 0 {
		own, ofBinary = args[:i], args[i+1:]
	} else if i := slices.Index(args, "--"); i >= 0 {
		own, ofBinary = args[:i], args[i:]
	}
	return slices.Concat(own, []string{"-v", "-args", "-test.v=false"}, ofBinary)
}
