package judge

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode"

	"driftlock/clock"
	"driftlock/internal/overlay/hooks"
	"driftlock/internal/simdata/callsite"
	"driftlock/internal/simdata/fault"
	"driftlock/internal/simdata/simerr"
	"driftlock/sim/explain"
	"driftlock/sim/history"
	"driftlock/sim/network"
	"driftlock/sim/page"
	"driftlock/sim/scenario"
	"driftlock/sim/story"
	"driftlock/sim/world"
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
	case Found:
		return fmt.Sprintf("%s %s: %s", o.finding.name, where, o.finding.text)
	case Panicked, Fatal:
		p, how := o.Panic, "panicked"
		if o.Failure == Fatal {
			how = "failed"
		}
		return fmt.Sprintf("%s %s %s, at step %d, true time %v: %v",
			p.Process, how, where, p.Step, clock.Duration(p.At), p.Value)
	case Quit:
		return fmt.Sprintf("%s %v %s, at true time %v, although that run has no faults",
			o.Panic.Process, o.Panic.Value, where, clock.Duration(o.Panic.At))
	case Exited:
		return fmt.Sprintf("the code ended the test %s, at step %d, true time %v (t.FailNow, t.Fatal or runtime.Goexit)",
			where, o.History.Len(), clock.Duration(o.History.End))
	case Interrupted:
		return "the deadline of go test has interrupted the run " + where + ": raise -timeout"
	case Marked:
		return fmt.Sprintf("the code failed the test %s (t.Errorf, t.Error or t.Fail)", where)
	}
	err := o.Err
	if stacks, ok := errors.AsType[*callsite.StackError](err); ok && o.isOfTheCode() {
		err = stacks.Err
	}
	return fmt.Sprintf("the run did not reach its end %s: %v", where, err)
}

// title is the headline without further lines that the code's own message may have.
func (o *Outcome) title(where string) string {
	line, _, _ := strings.Cut(o.Headline(where), "\n")
	return line
}

// Report returns how a run failed, and why if that is known.
func (o *Outcome) Report(where string, why *explain.Explanation) string {
	if o.SharesMemory() {
		return o.sharingReport(where)
	}
	var b strings.Builder
	b.WriteString(o.Headline(where))
	switch o.Failure {
	case Unsimulated:
		return b.String() + fmt.Sprintf(". It got an error instead, so the test shows nothing. "+
			"docs/reference/simulated-redis.md lists what is simulated. "+
			"If the code works without it, pass the option simtest.AllowCommands(%q).\n", o.Lacking[0])
	case Misused:
		return b.String() + "\n"
	case Unfinished:
		isPreemption := func(a scenario.Aimed) bool { return a.Kind == fault.Preempt }
		if errors.Is(o.Err, world.ErrStuck) && slices.ContainsFunc(o.Scenario.Aimed, isPreemption) {
			b.WriteString("\n\nA goroutine is preempted in this scenario. If another spins on an atomic meanwhile, let that loop call " +
				`runtime.Gosched, or give the space Without("preempt").`)
		}
	case Spins, TooLong:
		waitsForClock := o.Failure == Spins && !errors.Is(o.Err, simerr.ErrStandstill)
		if !waitsForClock && o.History != nil && o.History.Scenario.Network.Request.Delay == (network.Delay{}) {
			b.WriteString("\n\nRequests take no time in this scenario. If the code retries at once, set a latency.")
		}
	}
	b.WriteString("\n\n")
	if !o.Blamed.OK() {
		story.Summary(&b, o.participants(), o.Blamed, why) // a Builder takes everything
	} else if o.History != nil {
		story.Para(&b, "With:    ", story.Setup(o.participants(), o.Verdict))
		if line := o.line(); line != "" {
			story.Para(&b, "Line:    ", line)
		}
		story.Explanation(&b, why)
	}
	writeList(&b, "Inputs:", new(o.pinnedInputs()).Lines())
	if o.Failure == Found {
		story.Para(&b, "Known:   ", fmt.Sprintf("if that is intended, pass the option simtest.AllowWarnings(%q)", o.finding.warning().Allowance()))
	}
	if o.loop != "" {
		story.Para(&b, "Loop:    ", o.loop)
	}
	if hang := o.unknownHang(); hang != nil {
		story.Para(&b, "Known:   ", fmt.Sprintf("to search on past this hang, pass the option simtest.Accept(%q)", hang.Function()))
	}
	o.writeLostWrites(&b)
	o.writeFinalState(&b)
	o.writeRequests(&b)
	o.writeLastLines(&b)
	if stacks := o.stacks(); stacks != nil && (o.Failure == Panicked || o.Failure == Interrupted || o.isOfTheCode()) {
		fmt.Fprintf(&b, "Stack:   %s\n", strings.NewReplacer("\n\n", "\n\n         ", "\n", "\n         ", "\t", "    ").Replace(stacks.Stacks()))
	}
	o.writeSymptoms(&b)
	return b.String()
}

// stacks returns the goroutines that a failure is about, or nil.
func (o *Outcome) stacks() *callsite.StackError {
	if o.Panic != nil {
		return callsite.WithStacks(nil, o.Panic.Stack)
	}
	stacks, _ := errors.AsType[*callsite.StackError](o.Err)
	return stacks
}

// line returns where the code has failed or is stuck, or "".
func (o *Outcome) line() string {
	if stacks := o.stacks(); stacks != nil {
		return stacks.Line()
	}
	return ""
}

// writeFinalState says what was left in Redis and where the code waited, if it did not recover or return. After
// p.Fatalf it says only the first.
func (o *Outcome) writeFinalState(w io.Writer) {
	v := o.Violation
	if o.Failure != Fatal && o.Failure != Found && (v == nil || v.Invariant != scenario.NoRecovery && v.Invariant != scenario.StuckShutdown) {
		return
	}
	if i := slices.IndexFunc(o.History.Remains, func(r history.Remains) bool { return r.At == o.at() }); i >= 0 {
		writeList(w, "Redis:", o.History.Remains[i].Keys)
		if o.Failure != Fatal {
			writeList(w, "Waits:", o.History.Remains[i].Waits)
		}
	}
}

// writeLastLines says what a program has printed before it exited.
func (o *Outcome) writeLastLines(w io.Writer) {
	if o.Failure == Quit {
		writeList(w, "Output:", o.lastLines(o.Panic.Process))
	}
}

func (o *Outcome) lastLines(client string) (lines []string) {
	const shown = 10
	for _, log := range o.History.Logs {
		if o.History.Scenario.Clients[log.Client].Name == client {
			lines = append(lines, strings.Split(log.Text, "\n")...)
		}
	}
	return lines[max(0, len(lines)-shown):]
}

// writeList writes a paragraph for each of the first texts.
func writeList(w io.Writer, head string, texts []string) {
	const shown = 20
	if len(texts) > shown {
		texts = append(texts[:shown:shown], fmt.Sprintf("and %d more", len(texts)-shown))
	}
	writeAll(w, head, texts)
}

func writeAll(w io.Writer, head string, texts []string) {
	for _, text := range texts {
		story.Para(w, fmt.Sprintf("%-8s ", head), text)
		head = ""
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

// ForFile returns the scenario of a failure that has not been shrunk, with what it expects.
func (o *Outcome) ForFile() scenario.Scenario {
	sc := o.Scenario
	sc.About, sc.Inputs = o.About(nil), o.pinnedInputs()
	if o.Violation != nil {
		sc.Expect = &scenario.Expect{Breaks: o.Verdict.Broken()}
	}
	return sc
}

// SavedCause returns the cause that About has written into the run's scenario, with the lines that are struck now, or nil.
func (o *Outcome) SavedCause() *explain.Explanation {
	const head = " Cause: "
	i := strings.LastIndex(o.Scenario.About, head)
	if i < 0 || o.History == nil {
		return nil
	}
	cause := o.Scenario.About[i+len(head):]
	if none := new(explain.Explanation); cause == none.Cause() {
		return none
	}
	for _, a := range o.located().Aimed {
		now := a.Says()
		a.Site = ""
		cause = strings.Replace(cause, a.Says(), now, 1)
	}
	return &explain.Explanation{Causes: []string{strings.TrimSuffix(cause, ".")}}
}

// IsSavedUnshrunk reports whether Check has saved the scenario of a failure as ForFile returns it, and was then interrupted.
func (o *Outcome) IsSavedUnshrunk() bool {
	isTheSame := o.Scenario.SavedBy > 0 && o.Scenario.About == o.About(nil) // or shrinking would lose the saved one
	return isTheSame && o.Shrinkable() && o.Failure != Exited
}

// Page returns what the page of the run says. Command repeats the run, and why may be nil.
func (o *Outcome) Page(title, command string, why *explain.Explanation) page.Options {
	o.History.Scenario.Inputs = o.pinnedInputs() // the page shows those of its history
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
	return text + ", so the failure can't be shrunk or repeated. " + whyRunsDiffer(hooks.Enabled())
}

func whyRunsDiffer(onMachines bool) string {
	if onMachines {
		return "The code depends on something else than the run: on what an earlier run has left in a package " +
			"variable, a map with pointer keys, a file, or a goroutine outside the run. " +
			"Pass the option simtest.OwnVariables(), and keep the test's own state in p.Shared."
	}
	return "The code depends on something else than the run: on math/rand, the order of a map, " +
		"a select with several cases that are ready, or on what an earlier run has left in a variable outside it. " +
		"In a test that calls t.Parallel, crypto/rand differs too. " +
		`Run the test with "go tool replay test", or use p.Rand; and keep state in p.Shared.`
}
