package judge

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"driftlock/sim/internal/goruntime/callsite"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/run/config"
	"driftlock/sim/scenario"
)

// A known bug would end each search at the same failure, and hide all others. So a test can accept it:
//
//	simtest.Accept("the order is stored", "A crashed")
//
// This file removes such failures from a run. Here the failed check must be named "the order is stored", and its cause
// must contain "A crashed". If the order was lost in another way, the run still fails. It also fails if it has a second
// violation that the test doesn't accept. Finding a cause takes further runs, so it is looked for only after the name has
// matched.
//
// The name may also be that of a function in which the code hangs. The checks that fail because of that hang are accepted
// with it.

// dropAccepted takes the failures out of a run that the test has accepted, and notes which those were.
func (t trial) dropAccepted(o *outcome.Outcome) {
	t.dropHangs(o)
	for o.Is(outcome.OfCheck) {
		n := t.acceptedAs(o)
		if n < 0 {
			return
		}
		o.Accepted = append(o.Accepted, n)
		if v := o.Violation; v != nil {
			o.Blamed.Violations = slices.DeleteFunc(slices.Clone(o.Blamed.Violations), func(other invariants.Violation) bool {
				return other.Invariant == v.Invariant && other.Key == v.Key
			})
		}
		o.Failure = failureByViolation(o)
	}
}

// pastAccepted repeats a run that an accepted failure has ended, and lets the new run go on past that failure. Otherwise
// an accepted assertion would hide all later failures, and an accepted p.Fatalf would hide an assertion that fails right
// after it. A run in which no assertion has failed is returned as it is.
func (t trial) pastAccepted(o *outcome.Outcome, end ending) *outcome.Outcome {
	isEndedByAccepted := !o.Failed() && o.IsAccepted() && end.fatal != nil
	if !isEndedByAccepted || !o.Notes.HasFailedAssertion {
		return o
	}
	t.waived = append(slices.Clip(t.waived), end.fatal.Format)
	whole := t.run(o.Scenario)
	whole.Accepted = slices.Concat(o.Accepted, whole.Accepted)
	return whole
}

// dropHangs accepts the failure of a run in two cases. Either all hanging processes wait in accepted functions. Or a
// check fails while a process waits in such a function, from which it may return only because the run ends. The checks
// that fail because of the hang are accepted too.
func (t trial) dropHangs(o *outcome.Outcome) {
	var numbers []int
	cause := t.lazyCause(o)
	for _, hang := range o.Hangs() {
		n := t.acceptedHang(o, hang, cause)
		if n < 0 {
			return
		}
		numbers = append(numbers, n)
		o.KnownHangs++
	}
	if len(numbers) == 0 && o.FailsCheck() {
		for _, waiting := range callsite.Hangs(o.Notes.Waiting) {
			if n := t.acceptedHang(o, waiting, cause); n >= 0 && !t.isUsualWait(t.config.Accepted[n].Name, o.Scenario) {
				numbers = append(numbers, n)
			}
		}
	}
	if len(numbers) == 0 {
		return
	}
	o.Accepted = append(o.Accepted, numbers...)
	o.Blamed.Violations = slices.DeleteFunc(slices.Clone(o.Blamed.Violations), outcome.FollowsFromHang)
	o.Notes.Killed = nil
	o.Failure = failureByViolation(o)
}

// isUsualWait reports whether the code waits in a function at the end of a run without faults too, as in a server's loop.
func (t trial) isUsualWait(function string, sc scenario.Scenario) bool {
	if t.isWithoutFaults {
		return false
	}
	t.Account, t.Inspect, t.isWithoutFaults, t.Unfiltered = nil, true, true, true
	waiting := callsite.Hangs(t.run(withoutFaults(sc)).Notes.Waiting)
	return slices.ContainsFunc(waiting, func(h callsite.Hang) bool { return h.WaitsIn(function) })
}

// acceptedHang returns the number of the known failure that names a function of a hang, or -1.
func (t trial) acceptedHang(o *outcome.Outcome, hang callsite.Hang, cause func() string) int {
	return slices.IndexFunc(t.config.Accepted, func(known config.Accepted) bool {
		_, isCheck := o.Notes.Checks[known.Name]
		return !isCheck && hang.WaitsIn(known.Name) && t.hasCause(known, cause)
	})
}

// acceptedAs returns the number of the first known failure that matches the failure of a run, or -1.
func (t trial) acceptedAs(o *outcome.Outcome) int {
	cause := t.lazyCause(o)
	return slices.IndexFunc(t.config.Accepted, func(known config.Accepted) bool { return isNamed(o, known.Name) && t.hasCause(known, cause) })
}

// lazyCause returns a function for the cause of a run's failure. It makes the experiments once, and only if it is called.
func (t trial) lazyCause(o *outcome.Outcome) func() string {
	cause := ""
	return func() string {
		if cause == "" {
			cause = t.causeOf(t.Judge, t.How, o)
		}
		return cause
	}
}

// hasCause reports whether a cause is that of a known failure.
func (t trial) hasCause(known config.Accepted, cause func() string) bool {
	if len(known.Cause) == 0 || t.NoCauses {
		return len(known.Cause) == 0
	}
	return !slices.ContainsFunc(known.Cause, func(part string) bool { return !isQuoteOf(part, cause()) })
}

// isQuoteOf reports whether a cause contains a part that the test has quoted. "store/lock.go" matches "lock.go" and the
// reverse, because a report adds folders only to distinguish files of the same name. It doesn't match "cache/lock.go".
func isQuoteOf(part, cause string) bool {
	if strings.Contains(cause, part) {
		return true
	}
	files := goFile.FindAllString(cause, -1)
	for _, quoted := range goFile.FindAllString(part, -1) {
		isSame := func(file string) bool {
			return strings.HasSuffix("/"+file, "/"+quoted) || strings.HasSuffix(quoted, "/"+file)
		}
		if strings.Contains(quoted, "/") && !slices.ContainsFunc(files, isSame) {
			return false
		}
	}
	part = goFile.ReplaceAllStringFunc(part, path.Base)
	cause = goFile.ReplaceAllStringFunc(cause, path.Base)
	return strings.Contains(cause, part) || strings.Contains(callers.ReplaceAllString(cause, ""), part)
}

// callers matches the callers that a cause names after a line. A test may quote a cause without them.
var callers = regexp.MustCompile(` from \S+\.go:\d+`)

// goFile matches the name of a file, with its folders.
var goFile = regexp.MustCompile(`[^\s(]+\.go\b`)

// isNamed reports whether a name is that of a failure's invariant, check or assertion, or a part of a message of p.Fatalf.
// The name of an assertion matches only that assertion.
func isNamed(o *outcome.Outcome, name string) bool {
	if v := o.Violation; v != nil {
		return name == v.Invariant.String() || v.Invariant == scenario.NoRecovery && name == v.Key
	}
	needsWholeName := slices.Contains(o.Notes.Asserted, o.Format) || slices.Contains(o.Notes.Asserted, name)
	return name == o.FailedCheck() || !needsWholeName && strings.Contains(fmt.Sprint(o.Panic.Value), name)
}
