package judge

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode"

	"driftlock/clock"
	"driftlock/internal/overlay/hooks"
	"driftlock/sim/explain"
	"driftlock/sim/history"
	"driftlock/sim/network"
	"driftlock/sim/page"
	"driftlock/sim/scenario"
	"driftlock/sim/story"
)

// Headline says in one sentence how a run failed. Where is a phrase such as "in scenario 7".
func (o *Outcome) Headline(where string) string {
	switch o.Failure {
	case Unsimulated:
		return fmt.Sprintf("the code uses what real Redis has and the simulated servers lack, %s: %s",
			where, strings.Join(o.Lacking, ", "))
	case Misused:
		return o.Err.Error()
	case Violated:
		return fmt.Sprintf("%v %s", o.Violation.Invariant, where)
	case Panicked, Fatal:
		p, how := o.Panic, "panicked"
		if o.Failure == Fatal {
			how = "failed"
		}
		return fmt.Sprintf("%s %s %s, at step %d, true time %v: %v",
			p.Process, how, where, p.Step, clock.Duration(p.At), p.Value)
	case Exited:
		return fmt.Sprintf("the code ended the test %s, at step %d, true time %v (t.FailNow, t.Fatal or runtime.Goexit)",
			where, o.History.Len(), clock.Duration(o.History.End))
	case Marked:
		return fmt.Sprintf("the code failed the test %s (t.Errorf, t.Error or t.Fail)", where)
	}
	return fmt.Sprintf("the run did not reach its end %s: %v", where, o.Err)
}

// title is the headline without further lines that the code's own message may have.
func (o *Outcome) title(where string) string {
	line, _, _ := strings.Cut(o.Headline(where), "\n")
	return line
}

// Report returns how a run failed, and why if that is known.
func (o *Outcome) Report(where string, why *explain.Explanation) string {
	var b strings.Builder
	b.WriteString(o.Headline(where))
	switch o.Failure {
	case Unsimulated:
		return b.String() + fmt.Sprintf(". It got an error instead, so the test shows nothing. "+
			"docs/simulated-redis.md lists what is simulated. "+
			"If the code works without it, pass the option simtest.AllowCommands(%q).\n", o.Lacking[0])
	case Misused:
		return b.String() + "\n"
	case Panicked, Fatal:
		for _, frame := range ownFrames(o.Panic) {
			fmt.Fprint(&b, "\n", frame)
		}
	case Unfinished:
		if o.History != nil && o.History.Scenario.Network.Request.Delay == (network.Delay{}) {
			b.WriteString("\n\nRequests take no time in this scenario. If the code retries at once, set a latency.")
		}
	}
	b.WriteString("\n\n")
	if !o.Blamed.OK() {
		story.Summary(&b, o.History.Scenario, o.Blamed, why) // a Builder takes everything
	} else {
		for _, l := range why.Paragraphs() {
			story.Para(&b, l.Head, l.Text)
		}
	}
	o.writeFinalState(&b)
	return b.String()
}

// writeFinalState says what was left in Redis and where the code waited, if it did not recover or return.
func (o *Outcome) writeFinalState(w io.Writer) {
	const shown = 20
	v := o.Violation
	if v == nil || v.Invariant != scenario.NoRecovery && v.Invariant != scenario.StuckShutdown {
		return
	}
	list := func(head string, texts []string) {
		if len(texts) > shown {
			texts = append(texts[:shown:shown], fmt.Sprintf("and %d more", len(texts)-shown))
		}
		for _, text := range texts {
			story.Para(w, fmt.Sprintf("%-9s", head), text)
			head = ""
		}
	}
	if i := slices.IndexFunc(o.History.Remains, func(r history.Remains) bool { return r.At == v.At }); i >= 0 {
		list("Redis:", o.History.Remains[i].Keys)
		list("Waits:", o.History.Remains[i].Waits)
	}
}

// About returns how and why a run failed, for the file of the scenario.
func (o *Outcome) About(why *explain.Explanation) string {
	what := strings.Join(strings.FieldsFunc(o.title("in this scenario"), unicode.IsControl), " ") + "."
	if why == nil {
		return what
	}
	saved := explain.Explanation{Causes: slices.Clone(why.Causes)}
	for _, a := range o.located().Aimed { // a file has no line numbers, because they change
		if i := slices.Index(saved.Causes, a.Says()); i >= 0 {
			a.Site = ""
			saved.Causes[i] = a.Says()
		}
	}
	return what + " Cause: " + saved.Cause()
}

// Trace returns what happened in the run, step by step.
func (o *Outcome) Trace() string {
	if o.History == nil {
		return ""
	}
	var b strings.Builder
	story.Story(&b, o.History, o.Blamed, false)
	return b.String()
}

// Page returns what the page of the run says. Command repeats the run, and why may be nil.
func (o *Outcome) Page(title, command string, why *explain.Explanation) page.Options {
	options := page.Options{Title: title, Command: command, Why: why}
	if o.Failed() && o.Failure != Violated {
		options.Failure = o.title("in this run")
	}
	return options
}

// notRepeatable returns what to do about a failure that can't be repeated. Step is the first
// one that differed, or 0.
func notRepeatable(step int) string {
	text := "Another run of this scenario was not the same"
	if step > 0 {
		text += fmt.Sprintf(" from step %d on", step)
	}
	text += ", so the failure can't be shrunk or repeated. "
	if hooks.Enabled() {
		return text + "The code depends on something else than the run: on what an earlier run has left in a package " +
			"variable, a map with pointer keys, a file, or a goroutine outside the run. Keep state in p.Shared."
	}
	return text +
		"The code depends on something else than the run: on math/rand, the order of a map, " +
		"a select with several cases that are ready, or on what an earlier run has left in a variable outside it. " +
		"In a test that calls t.Parallel, crypto/rand differs too. " +
		`Run the test with "go tool replay test", or use p.Rand; and keep state in p.Shared.`
}
