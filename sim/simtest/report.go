package simtest

import (
	"fmt"
	"strings"
	"unicode"

	"driftlock/clock"
	"driftlock/internal/testcmd"
	"driftlock/sim"
	"driftlock/sim/explain"
	"driftlock/sim/network"
	"driftlock/sim/page"
	"driftlock/sim/story"
)

// report returns how a run failed, and why if that is known.
func (f *failure) report(where string, why *explain.Explanation) string {
	var b strings.Builder
	switch {
	case len(f.unsimulated) > 0:
		return fmt.Sprintf("the code uses what real Redis has and the simulated servers lack, %s: %s. "+
			"It got an error instead, so the test shows nothing. docs/simulated-redis.md lists what is simulated. "+
			"If the code works without it, pass the option simtest.AllowCommands(%q).\n",
			where, strings.Join(f.unsimulated, ", "), f.unsimulated[0])
	case f.broken != nil:
		fmt.Fprintf(&b, "%v %s\n\n", f.broken.Invariant, where)
	case f.panicked != nil:
		p, how := f.panicked, "panicked"
		if strings.Contains(p.Stack, ".(*Process).Fatalf(") {
			how = "failed"
		}
		fmt.Fprintf(&b, "%s %s %s, at step %d, true time %v: %v\n%s\n\n",
			p.Process, how, where, p.Step, clock.Duration(p.At), p.Value, strings.Join(ownFrames(p.Stack), "\n"))
	case f.exited:
		fmt.Fprintf(&b, "the code ended the test %s, at step %d, true time %v "+
			"(t.FailNow, t.Fatal or runtime.Goexit)\n\n",
			where, f.history.Len(), clock.Duration(f.history.End))
	case f.marked:
		fmt.Fprintf(&b, "the code failed the test %s (t.Errorf, t.Error or t.Fail)\n\n", where)
	case f.err != nil:
		fmt.Fprintf(&b, "the run did not reach its end %s: %v\n\n", where, f.err)
		if f.history != nil && f.history.Scenario.Network.Request.Delay == (network.Delay{}) {
			b.WriteString("Requests take no time in this scenario. If the code retries at once, set a latency.\n\n")
		}
	}
	if !f.verdict.OK() {
		story.Summary(&b, f.history.Scenario, f.verdict, why) // a Builder takes everything
	} else {
		for _, l := range why.Paragraphs() {
			story.Para(&b, l.Head, l.Text)
		}
	}
	return b.String()
}

// summary returns how and why a run failed, for the file of the scenario.
func (f *failure) summary(why *explain.Explanation) string {
	what, _, _ := strings.Cut(f.report("in this scenario", nil), "\n")
	what = strings.Join(strings.FieldsFunc(what, unicode.IsControl), " ") + "."
	if why == nil {
		return what
	}
	return what + " Cause: " + why.Cause()
}

// steps returns what happened in a run, step by step.
func steps(h *sim.History, v sim.Verdict) string {
	if h == nil {
		return ""
	}
	var b strings.Builder
	story.Story(&b, h, v, false)
	return b.String()
}

// notRepeatable returns what to do about a failure that can't be repeated. Step is the first
// one that differed, or 0.
func notRepeatable(step int) string {
	text := "Another run of this scenario was not the same"
	if step > 0 {
		text += fmt.Sprintf(" from step %d on", step)
	}
	text += ", so the failure can't be shrunk or repeated. "
	if OnMachines() {
		return text + "The code depends on something else than the run: on what an earlier run has left in a global " +
			"variable, a map with pointer keys, a file, or a goroutine outside the run. Keep state in p.Shared."
	}
	return text +
		"The code depends on something else than the run: on math/rand, the order of a map, " +
		"a select with several cases that are ready, or on what an earlier run has left in a variable outside it. " +
		"In a test that calls t.Parallel, crypto/rand differs too. " +
		`Run the test with "replay test", or use p.Rand; and keep state in p.Shared.`
}

// footer returns the commands to run a failure again, and the file of its picture.
func (f *failure) footer(test, file string, why *explain.Explanation) string {
	text := fmt.Sprintf("Rerun:   %s\nDebug:   %s\n", rerun(test, file), testcmd.Named(test).Debugger(file))
	return text + f.picture(test, rerun(test, file), why)
}

// picture draws the run if the flag asks for it, and returns a line about that. Command repeats the run.
func (f *failure) picture(test, command string, why *explain.Explanation) string {
	if f.history == nil {
		return ""
	}
	return draw(test, f.history, f.verdict, f.options(test, command, why))
}

// options returns what the picture of a failure says.
func (f *failure) options(test, command string, why *explain.Explanation) page.Options {
	o := page.Options{Title: test, Command: command, Why: why}
	if f.broken == nil {
		o.Failure, _, _ = strings.Cut(f.report("in this run", nil), "\n")
	}
	return o
}
