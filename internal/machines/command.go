package machines

import (
	"cmp"
	"os"
	"runtime"
)

// ReplayVariable is the environment variable in which "replay test" says how the user calls replay.
const ReplayVariable = "DRIFTLOCK_REPLAY"

// TestCommand returns the command that runs tests as this binary was built.
func TestCommand() string {
	if !Enabled() {
		return "go test"
	}
	return cmp.Or(os.Getenv(ReplayVariable), "replay") + " test"
}

// Platform returns the Go version and architecture within which runs on machines repeat, or "" in an
// ordinary build.
func Platform() string {
	if !Enabled() {
		return ""
	}
	return runtime.Version() + " " + runtime.GOARCH
}
