package simtest

import (
	"errors"
	"io/fs"
	"strings"
	"testing"

	"driftlock/internal/cmdline"
	"driftlock/internal/harness/checkjob"
	"driftlock/internal/harness/judge"
	"driftlock/internal/model/rules"
	"driftlock/sim"
	"driftlock/sim/explain"
	"driftlock/sim/page"
)

// Replay runs a scenario file with w as the code of every client. If w is nil, the clients do the steps
// of the file. It fails t if something else happens than the file expects, and prints what happened. A
// file without expectations must hold.
func Replay(t *testing.T, file string, w sim.Workload, opts ...sim.Option) sim.Verdict {
	t.Helper()
	sc, err := load(file)
	if err != nil {
		t.Fatal(unusable(err))
	}
	if err := checkMachines(t, file, sc); err != nil {
		t.Fatal(err)
	}
	r := newReporter(t, w, opts)
	defer r.judge.Close()
	refuseControl(t, "Replay", opts)
	r.noteVersions(file, sc)
	o := r.judge.Judge(sc, judge.AsItIs).Final
	if o.Failed() && o.Failure != judge.Violated {
		t.Fatal(o.Report("in "+file, nil) + o.Trace())
	}
	if why := o.StaleInputs(); why != "" {
		r.warnOfReplay(file + " shows nothing now: " + why + ".")
	}
	if how := o.Verdict.Mismatch(sc.Expect); len(how) > 0 {
		o.Blamed = o.Verdict // a file says by itself what it expects
		options := page.Options{Title: t.Name(), Failure: strings.Join(how, "; ")}
		t.Errorf("%s: %s\n\n%s\n%s", file, options.Failure, o.Trace(), draw(t.Name(), o.History, o.Verdict, options))
	}
	return o.Verdict
}

// loadChosen reads the file that chosenFile names.
func loadChosen(t *testing.T, file string) sim.Scenario {
	t.Helper()
	sc, err := load(file)
	if err != nil {
		t.Fatalf("%s=%s: %s", cmdline.ScenarioVariable, file, unusable(err))
	}
	if err := checkMachines(t, file, sc); err != nil {
		t.Fatal(err)
	}
	return sc
}

// runChosen runs one scenario instead of a search, and prints its trace.
func (r reporter) runChosen(file string) {
	r.t.Helper()
	sc := loadChosen(r.t, file)
	if !r.owns(sc) {
		return
	}
	r.noteVersions(file, sc)
	o := r.judge.Judge(sc, judge.AsItIs).Final
	if o.Failed() {
		r.t.Fatal(r.failedText(o, file))
	}
	r.t.Log(r.passedText(o, file))
}

// failedText returns the report and the trace of a file that fails. It runs the code no more, so that logs and
// breakpoints are those of the failing run: the trace begins with the cause that was saved. Only a picture, which is
// for other people, gets new experiments.
func (r reporter) failedText(o *judge.Outcome, file string) string {
	var why *explain.Explanation
	if *htmlFlag != "" && o.Failure != judge.Exited { // each experiment would write to the log
		why = r.judge.Explain(o)
	}
	return o.Report("in "+file, why) + "\n" + o.Trace() + "\n" + r.footer(o, file, why)
}

// passedText returns the trace of a file that passes.
func (r reporter) passedText(o *judge.Outcome, file string) string {
	r.t.Helper()
	text := file + " holds: no invariant was violated, and the code did not fail"
	if expect := o.Scenario.Expect; expect != nil && !expect.OK || o.Scenario.SavedBy > 0 {
		var isStale bool
		text, isStale = r.passesNow(o, file)
		if isStale {
			r.warnOfReplay(text)
		}
	}
	o.History.Scenario.About = "" // how an earlier version of the code failed
	return text + "\n\n" + o.Trace() + "\n" + r.picture(o, cmdline.TestNamed(r.t.Name()).WithScenario(file), nil)
}

// passesNow says what it means that a saved failure has not recurred. It fails the test if it could not have.
func (r reporter) passesNow(o *judge.Outcome, file string) (text string, isStale bool) {
	r.t.Helper()
	why, err := r.judge.WhyNoFix(o)
	switch {
	case err != nil:
		r.t.Fatalf("%s did not fail, but %v\nOr delete the file.", file, err)
	case why != "":
		return file + " shows nothing now: " + why + ". Delete it.", true
	}
	return file + " passes now, with this version of the code. If you have fixed nothing, the failure may depend " +
		"on a random value that the code draws outside the run, in an init function or a sync.Once: " +
		"draw it in the workload.", false
}

// warnOfReplay gives the warning of a stale file to a test that runs only that file.
func (r reporter) warnOfReplay(text string) {
	r.t.Helper()
	var isStrict bool
	if err := strictSetting.read(setSwitch(&isStrict)); err != nil {
		r.t.Fatal(err)
	}
	if !r.judge.Allows(rules.StaleFile) {
		report(r.t, checkjob.Gate(judge.Warnings{{Name: rules.StaleFile, Text: text}}, isStrict, "in a replay"))
	}
}

// unusable explains what to do about a scenario file that cannot be used.
func unusable(err error) string {
	if _, ok := errors.AsType[*fs.PathError](err); !ok {
		return err.Error() + "\nThe file does not fit this version of the code: " +
			"edit it, or delete it and run the test again to search for the failure."
	}
	return err.Error()
}
