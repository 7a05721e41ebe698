package simtest

// This file prints a failure in a form that replays without its file, for a user who has only the log. The line is long, so a
// report has it only where the file is likely to be lost.

import (
	"driftlock/sim"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/text/exchange"
)

// maxPacked is the length of the longest packed scenario that a report prints. Logs often split longer lines.
const maxPacked = 8000

// packedRowOfFile returns the packedRow of a saved failure, or "" outside of CI. It packs the file and not the run, because
// only the file is sure to have the values that a property has drawn.
func (r reporter) packedRowOfFile(o *outcome.Outcome, file string) string {
	if !r.invoked.isCI {
		return ""
	}
	sc, err := load(file)
	if err != nil { // the line Replay will show that error
		return ""
	}
	return r.packedRow(o, sc)
}

// packedRow returns the command that replays a failure, whose file has or would have the scenario sc.
func (r reporter) packedRow(o *outcome.Outcome, sc sim.Scenario) string {
	if r.invoked.isAsked || r.isExpected {
		return ""
	}
	packed := exchange.Pack(sc)
	if len(packed) > maxPacked {
		return ""
	}
	return "No file: " + r.testToStart(o, packed).ReplayPacked(packed) + "\n"
}
