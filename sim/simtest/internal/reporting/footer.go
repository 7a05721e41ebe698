package reporting

import (
	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/findcause"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/replayproto"
	"driftlock/sim/internal/report"
	"driftlock/sim/simtest/internal/testenv"
)

// Below the cause and the advice, the report of a saved failure says where to look next:
//
//	Picture: TestJob.html
//	Seed:    go test -run '^TestJob$' -rapid.seed=7
//	Replay:  go tool replay run testdata/driftlock/TestJob.json

// A Footer builds those lines.
type Footer struct {
	in       testenv.Invocation
	label    Label
	commands Commands
	views    Views
	seedRow  string // or ""
}

// OfFile returns the footer for a file that has failed, and caches the run for "replay diff". The last line is the
// command that replays the file, unless the user has just typed that.
func (f Footer) OfFile(o *outcome.Outcome, file string, why *findcause.Explanation) string {
	failureCache{f.in}.remember(o, file)
	command := f.commands.Replay(o, file)
	text := f.views.ofFailure(o, file) + f.HTMLRow(o, command, f.commands.At(o, file), why) + f.seedRow
	if file != f.in.Chosen || f.in.Request.Task == replayproto.Shrink {
		return text + f.commands.packedRowOfFile(o, file) + ReplayRow(command)
	}
	return text + f.commands.debugRow(file) + f.commands.momentRow(o, file) + prose.If(!f.in.IsAsked, ReplayRow(command))
}

// HTMLRow writes the HTML report of a run if the flag asks for it, and returns a line about that. Command repeats the
// run, and atCommand shows its states.
func (f Footer) HTMLRow(o *outcome.Outcome, command, atCommand string, why *findcause.Explanation) string {
	if o.History == nil || f.in.HTML == "" {
		return ""
	}
	options := report.Page(o, f.in.T.Name(), command, why)
	options.AtCommand = atCommand
	if o.Failed() {
		options.Scenario = f.label.keepingDraws(options.Scenario)
	}
	row := f.views.WriteHTML(report.Pictured(o), o.Shown(), options)
	return prose.If(!f.in.IsAsked, row) // replay moves the page, and then names it
}

// HTMLRowOfPass is HTMLRow for a file that has passed.
func (f Footer) HTMLRowOfPass(o *outcome.Outcome, file string) string {
	return f.HTMLRow(o, f.commands.Replay(o, file), f.commands.At(o, file), nil)
}
