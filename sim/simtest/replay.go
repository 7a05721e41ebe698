package simtest

import (
	"cmp"
	"errors"
	"io/fs"
	"strings"
	"testing"

	"driftlock/internal/judge"
	"driftlock/internal/testcmd"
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
	o, failed := r.judge.Judge(sc, judge.AsItIs)
	if o = cmp.Or(failed, o); o.Failed() && o.Failure != judge.Violated {
		t.Fatal(o.Report("in "+file, nil) + o.Trace())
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
		t.Fatalf("%s=%s: %s", testcmd.ScenarioVariable, file, unusable(err))
	}
	if err := checkMachines(t, file, sc); err != nil {
		t.Fatal(err)
	}
	sc.About = "" // how an earlier version of the code failed
	return sc
}

// runChosen runs one scenario instead of a search, and prints its trace.
func (r reporter) runChosen(file string) {
	r.t.Helper()
	o, failed := r.judge.Judge(loadChosen(r.t, file), judge.AsItIs)
	if failed != nil {
		r.t.Fatal(r.failedText(failed, file))
	}
	r.t.Log(r.passedText(o, file))
}

// failedText returns the report and the trace of a file that fails.
func (r reporter) failedText(o *judge.Outcome, file string) string {
	var why *explain.Explanation
	if o.Failure != judge.Exited { // each experiment would write to the log
		why = r.judge.Explain(o)
	}
	return o.Report("in "+file, why) + "\n" + o.Trace() + "\n" + r.footer(o, file, why)
}

// passedText returns the trace of a file that passes.
func (r reporter) passedText(o *judge.Outcome, file string) string {
	text := file + " holds: no invariant was violated, and the code did not fail"
	if expect := o.Scenario.Expect; expect != nil && !expect.OK {
		text = file + " passes now, with this version of the code"
	}
	return text + "\n\n" + o.Trace() + "\n" + r.picture(o, testcmd.Named(r.t.Name()).WithScenario(file), nil)
}

// unusable explains what to do about a scenario file that cannot be used.
func unusable(err error) string {
	if _, ok := errors.AsType[*fs.PathError](err); !ok {
		return err.Error() + "\nThe file does not fit this version of the code: " +
			"edit it, or delete it and run the test again to search for the failure."
	}
	return err.Error()
}
