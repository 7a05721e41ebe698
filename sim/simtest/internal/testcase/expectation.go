package testcase

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"driftlock/internal/textio/cmdline"
	"driftlock/sim"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/run/config"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest/internal/testenv"
)

// A file says under its key "expect" what simtest.Replay should see:
//
//	no such key                                 no violation that the code is to blame for
//	{"breaks": ["two-holders"], "bug": true}    the same, because the file is a regression test
//	{"breaks": ["two-holders"], "bug": false}   exactly that violation, as for a known limit of the lock

// An expectation compares the replay of a file with that key.
type expectation struct {
	t         *testing.T
	file      string
	saved     sim.Scenario
	runsSteps bool              // the clients are the built-in ones
	accepted  []config.Accepted // the failures of the option simtest.Accept
}

// wantsViolation reports whether the file must still violate an invariant.
func (x expectation) wantsViolation() bool {
	e := x.saved.Expect
	return e != nil && !e.OK && !isBug(e)
}

// isBug reports whether a file's result is a failure to be fixed.
func isBug(e *scenario.Expect) bool { return e != nil && e.Bug != nil && *e.Bug }

// mismatch returns how a replay differs from what its file expects.
func (x expectation) mismatch(o *outcome.Outcome) []string {
	e := x.saved.Expect
	switch {
	case isBug(e) && o.Failed():
		return []string{fmt.Sprint("this saved failure is not fixed: the run violates ", o.Violation.Invariant)}
	case isBug(e): // as in the test that has saved it, a violation that no code can prevent does not count
		return nil
	case e == nil:
		return o.Blamed.Mismatch(nil)
	}
	counted := o.Verdict
	counted.Violations = slices.DeleteFunc(slices.Clone(counted.Violations), func(v invariants.Violation) bool {
		isTolerated := (o.IsAccepted() || o.LockBroke) && !slices.Contains(o.Blamed.Broken(), v.Invariant)
		return isTolerated && !slices.Contains(e.Breaks, v.Invariant)
	})
	if x.runsSteps { // only the built-in clients repeat a margin to the nanosecond
		return counted.Mismatch(e)
	}
	return counted.Mismatch(&scenario.Expect{OK: e.OK, Breaks: e.Breaks})
}

// requireAccepted fails a replay that accepts the failure for which its file was saved, if that failure is gone. Such a
// test is no regression test, so it can only mean that the file must still fail. An Accept with a cause is not required,
// because the test that has saved the file may have had it, for another cause than the file's.
func (x expectation) requireAccepted(o *outcome.Outcome) {
	x.t.Helper()
	sc, known := x.saved, x.accepted
	isSaved := func(a config.Accepted) bool {
		// Accept may name only a part of the message of p.Fatalf.
		isMessage := sc.Expect == nil && !slices.Contains(o.Notes.Asserted, sc.FailedCheck)
		return a.Name == sc.FailedCheck || isMessage && strings.Contains(sc.FailedCheck, a.Name)
	}
	hasRecurred := slices.ContainsFunc(o.Accepted, func(n int) bool { return isSaved(known[n]) })
	i := slices.IndexFunc(known, func(a config.Accepted) bool { return isSaved(a) && len(a.Cause) == 0 })
	if i >= 0 && !hasRecurred {
		x.t.Errorf("%s no longer fails with %q, which the test accepts. If that is fixed, remove the option. "+
			"If not, the file has lost its timing: search again.", x.file, known[i].Name)
	}
}

// noteViolation says that a file has passed with a violation, unless the file says that this is intended. If a
// test has saved the file, it may be taken for a regression test, so the note is printed without -v too.
func (x expectation) noteViolation() {
	t, e := x.t, x.saved.Expect
	t.Helper()
	if e == nil || e.OK || e.Bug != nil {
		return
	}
	text := fmt.Sprintf(`%s still violates %v, and passes only because it expects that. Under its key "expect", `+
		`add "bug": true for a regression test, or "bug": false if the violation is intended.`, x.file, e.Breaks[0])
	if cmdline.IsTestName(x.saved.Name) {
		testenv.Announce(t, testenv.Notice(text, ""))
	} else {
		t.Log(text)
	}
}
