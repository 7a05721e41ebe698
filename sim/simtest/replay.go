package simtest

import (
	"errors"
	"io/fs"
	"strings"
	"testing"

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
	x := newTrials(t, w, opts)
	defer x.close()
	_, f := x.tryToTheEnd(sc)
	if f != nil && f.broken == nil {
		t.Fatal(f.report("in "+file, nil) + steps(f.history, f.verdict))
	}
	v := *x.runner.Check()
	if how := v.Mismatch(sc.Expect); len(how) > 0 {
		o := page.Options{Title: t.Name(), Failure: strings.Join(how, "; ")}
		h := x.runner.History()
		t.Errorf("%s: %s\n\n%s\n%s", file, o.Failure, steps(h, v), draw(t.Name(), h, v, o))
	}
	return v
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
func (x *trials) runChosen(file string) {
	x.t.Helper()
	if sc, f := x.tryToTheEnd(loadChosen(x.t, file)); f != nil {
		x.t.Fatal(x.failedText(sc, f, file))
	}
	x.t.Log(x.passedText(file))
}

// failedText returns the report and the trace of a file that fails.
func (x *trials) failedText(sc sim.Scenario, f *failure, file string) string {
	var why *explain.Explanation
	if !f.exited { // each experiment would write to the log
		why = x.explain(sc, f)
	}
	return f.report("in "+file, why) + "\n" + steps(f.history, f.verdict) + "\n" + f.footer(x.t.Name(), file, why)
}

// passedText returns the trace of the last run, which was of a file and has passed.
func (x *trials) passedText(file string) string {
	h, test := x.runner.History(), x.t.Name()
	text := file + " holds: no invariant was violated, and the code did not fail"
	if expect := h.Scenario.Expect; expect != nil && !expect.OK {
		text = file + " passes now, with this version of the code"
	}
	picture := draw(test, h, x.verdict, page.Options{Command: rerun(test, file)})
	return text + "\n\n" + steps(h, x.verdict) + "\n" + picture
}

// unusable explains what to do about a scenario file that cannot be used.
func unusable(err error) string {
	if _, ok := errors.AsType[*fs.PathError](err); !ok {
		return err.Error() + "\nThe file does not fit this version of the code: " +
			"edit it, or delete it and run the test again to search for the failure."
	}
	return err.Error()
}
