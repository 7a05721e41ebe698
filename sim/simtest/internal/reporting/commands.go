package reporting

import (
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"driftlock/internal/textio/cmdline"
	"driftlock/sim"
	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/replayproto"
	"driftlock/sim/simtest/internal/savedfile"
	"driftlock/sim/simtest/internal/testenv"
)

// A report ends with commands that the user can paste:
//
//	No file: go tool replay run packed:… --test=TestJob
//	Replay:  go tool replay run testdata/driftlock/TestJob.json
//
// In a module without the tool replay, they call go test. If replay has started the test, they repeat what the user has
// typed.

// Commands builds the commands that repeat the runs of one test.
type Commands struct {
	in         testenv.Invocation
	hasOptions bool // the test's files record a workload, an option or a flag
}

// Replay returns the command that runs the test with a file or a packed scenario. It starts the test even if the
// built-in clients could run the scenario, because only the test knows whether a fix has changed its settings.
func (c Commands) Replay(o *outcome.Outcome, file string) string {
	if c.in.IsAsked {
		return cmdline.Join(slices.Concat(c.in.Request.Program, c.replayArgs(o, file))...)
	}
	return cmdline.TestNamed(c.in.T.Name()).ReplayCommand(file, c.isFoundByReplay(o, file))
}

// replayArgs returns the arguments for a file, in a test that replay has started.
func (c Commands) replayArgs(o *outcome.Outcome, file string) []string {
	if file == c.in.Chosen {
		return c.in.Request.Args
	}
	return cmdline.TestNamed(c.in.T.Name()).RunArgs(file, c.isFoundByReplay(o, file))
}

// isFoundByReplay reports whether "replay run" starts the test of a file without --test.
func (c Commands) isFoundByReplay(o *outcome.Outcome, file string) bool {
	needsTest := !replayproto.HasSteps(o.Scenario) || c.hasOptions
	return needsTest && replayproto.Locate(savedfile.Path(file)).Test == c.in.T.Name()
}

// At returns the command that shows a state of a file's run, once a step or a time is appended to it.
func (c Commands) At(o *outcome.Outcome, file string) string {
	if c.in.IsAsked || cmdline.TestNamed(c.in.T.Name()).HasTool() {
		return c.Replay(o, file) + " --at "
	}
	return WithAtFlag(c.Replay(o, file))
}

// WithAtFlag is At for a call of go test.
func WithAtFlag(goTest string) string { return goTest + " -" + testenv.AtFlag() + "=" }

// ReplayRow returns the last line of a report.
func ReplayRow(command string) string { return "Replay:  " + command + "\n" }

// debugRow returns the command that runs a file in the debugger, or "" for a copy that replay removes after the test.
func (c Commands) debugRow(file string) string {
	isCopy := c.in.IsAsked && filepath.IsAbs(file)
	return prose.If(!isCopy, "Debug:   "+cmdline.TestNamed(c.in.T.Name()).Debugger(file)+"\n")
}

// momentRow returns the command that shows the state at a failure, or "" if the failure has no moment.
func (c Commands) momentRow(o *outcome.Outcome, file string) string {
	if !o.Shrinkable() {
		return ""
	}
	return fmt.Sprintf("Moment:  %s%v\n", c.At(o, file), time.Duration(o.At()))
}

// maxPacked is the length of the longest packed scenario that a report prints. Logs often split longer lines.
const maxPacked = 8000

// packedRowOfFile returns the packedRow of a saved failure, or "" outside of CI. It packs the file and not the run, because
// only the file is sure to have the values that a property has drawn.
func (c Commands) packedRowOfFile(o *outcome.Outcome, file string) string {
	if !c.in.IsCI {
		return ""
	}
	sc, err := savedfile.Load(file)
	if err != nil { // the line Replay will show that error
		return ""
	}
	return c.packedRow(o, sc)
}

// packedRow returns the command that replays a failure, whose file has or would have the scenario sc.
func (c Commands) packedRow(o *outcome.Outcome, sc sim.Scenario) string {
	if c.in.IsAsked {
		return ""
	}
	packed := replayproto.Pack(sc)
	if len(packed) > maxPacked {
		return ""
	}
	return "No file: " + c.Replay(o, packed) + "\n"
}
