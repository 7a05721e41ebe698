package simtest

import (
	"driftlock/internal/cmdline"
	"driftlock/internal/harness/judge"
	"driftlock/internal/model/rules"
	"driftlock/sim"
	"driftlock/sim/explain"
	"driftlock/sim/world"
	"fmt"
	"strings"
	"testing"
)

// A reporter is the judge of one test. It prints, saves and draws what that finds.
type reporter struct {
	t     *testing.T
	judge *judge.Judge
	check int // which call of Check it is for; 0: none
}

// newReporter fails t if an option cannot be honoured. Close its judge.
func newReporter(t *testing.T, w sim.Workload, opts []sim.Option) reporter {
	t.Helper()
	warnOfOldVariables()
	if err := judge.CheckOptions(w != nil, opts); err != nil {
		t.Fatal(err)
	}
	if world.RulesOf(opts...).Variables != nil {
		refuseParallel(t)
	}
	if w != nil || len(opts) > 0 { // code that doesn't know the simulator
		t.Context().Done() // or the first bubble would make the channel, and the next could not use it
		opts = append([]sim.Option{InBubble(t)}, opts...)
	}
	return reporter{t: t, judge: judge.New(t, w, opts...)}
}

// refuseControl fails a test that asks an entry point for a control or a margin, which only a search can make.
func refuseControl(t *testing.T, entry string, opts []sim.Option) {
	t.Helper()
	if world.RulesOf(opts...).Control == rules.On {
		t.Fatalf("simtest.%s runs one scenario, so it has no negative control: use Check, or leave out Control(true)", entry)
	}
	if world.RulesOf(opts...).MinMargin != nil {
		t.Fatalf("simtest.%s runs one scenario, so it measures no drift margin: use Check, or leave out MinMargin", entry)
	}
}

// diagnose shrinks a failure, saves it, and returns the report. Again says how to repeat it without the file.
func (r reporter) diagnose(o *judge.Outcome, where, again string, shrink judge.Shrinker) string {
	if o.SharesMemory() {
		return o.Report(where, nil)
	}
	d := r.judge.Diagnose(o, shrink)
	if d.Failure == judge.Unsimulated || d.Failure == judge.Misused || d.SharesMemory() || d.Unrepeatable != "" {
		return d.Report(where, nil) + d.Unrepeatable
	}
	return d.Report(where, d.Why) + r.save(d.Outcome, d.Why, again)
}

// save saves a scenario unless rapid's flags forbid it, and returns the last lines of its report.
func (r reporter) save(o *judge.Outcome, why *explain.Explanation, again string) string {
	sc := stamped(o.Scenario)
	sc.SavedBy = r.check
	sc.Name = strings.ToValidUTF8(r.t.Name(), "?")
	if flagOf[bool]("nofailfile") {
		return "Rerun:   " + again + "\n" + r.picture(o, again, why)
	}
	file, err := keepNew(r.t.Name(), sc)
	if err != nil {
		return fmt.Sprintf("Rerun:   %s\nThe scenario could not be saved: %v. This is it:\n%s",
			again, err, sc.AppendJSON(nil))
	}
	return r.footer(o, file, why)
}

// footer returns the commands to run a failure again, and the file of its picture.
func (r reporter) footer(o *judge.Outcome, file string, why *explain.Explanation) string {
	test := cmdline.TestNamed(r.t.Name())
	rerun := test.WithScenario(file)
	return fmt.Sprintf("Rerun:   %s\nDebug:   %s\n", rerun, test.Debugger(file)) + r.picture(o, rerun, why)
}

// picture draws the run if the flag asks for it, and returns a line about that. Command repeats the run.
func (r reporter) picture(o *judge.Outcome, command string, why *explain.Explanation) string {
	if o.History == nil {
		return ""
	}
	return draw(r.t.Name(), o.History, o.Blamed, o.Page(r.t.Name(), command, why))
}

// logCoverage logs the summary of a pass. That of a weak pass is printed without -v too, and so are warnings.
func logCoverage(t *testing.T, c *judge.Coverage, source string) {
	t.Helper()
	if c.Weak() {
		announce(t, c.Summary(source))
	} else {
		t.Log(c.Summary(source))
	}
	if warnings := c.Warnings(); warnings != "" && !c.Weak() && !testing.Verbose() {
		announce(t, "passed, but\n"+warnings)
	}
}

// announce writes a line that stays in the log if the test binary crashes. Without -v, that of t.Log would be lost.
func announce(t *testing.T, text string) {
	t.Helper()
	if testing.Verbose() {
		t.Log(text)
	} else {
		fmt.Printf("%s: %s\n", t.Name(), text)
	}
}
