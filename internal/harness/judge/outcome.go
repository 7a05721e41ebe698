package judge

import (
	"fmt"
	"slices"

	"driftlock/internal/harness/target"
	"driftlock/internal/simdata/callsite"
	"driftlock/internal/simdata/notes"
	"driftlock/sim/history"
	"driftlock/sim/scenario"
	"driftlock/sim/verdict"
	"driftlock/sim/world"
)

// A Failure is a way in which a run fails.
type Failure uint8

const (
	None        Failure = iota
	Violated            // an invariant: see Outcome.Violation
	Fatal               // the code called p.Fatalf: see Outcome.Panic
	Panicked            // see Outcome.Panic
	Quit                // a program exited with an error in a run without faults: see Outcome.Panic
	Exited              // the code called t.FailNow, or runtime.Goexit
	Marked              // the code called t.Errorf, or t.Fail
	NeverEnds           // the code does not return when its context ends: see Outcome.Err, as for the next three
	Spins               // it loops without waiting
	TooLong             // the run has too many events
	Unfinished          // the scenario could not be run to its end for another reason
	Unsimulated         // the code needs what the servers lack: see Outcome.Lacking
	Misused             // the test has made a call that the scenario cannot honour: see Outcome.Err
	Interrupted         // the deadline of the test, or a signal, has ended the run
	Found               // the run has the finding that its scenario fails on: see Outcome.Err
)

// An Outcome is what came of one run.
type Outcome struct {
	Scenario scenario.Scenario
	History  *history.History // nil if the run was given up
	Verdict  verdict.Verdict
	Blamed   verdict.Verdict // Verdict without the violations that no code can prevent

	Failure   Failure
	Violation *verdict.Violation
	Panic     *world.Panic
	Err       error
	Lacking   []string

	unsettled    int    // the failed runs that it stands for, and that FailedRuns has no fate for yet
	isVoid       bool   // real time has ended it before anything failed
	lateFailure  int64  // see Judge
	loop         string // describes its busy loop, if it has one
	cut          error  // with which real time has ended it after a violation
	lateWrite    bool
	refused      int // writes that a resource refused, in this run and its reruns
	kept         bool
	notes        notes.Notes
	ownVariables bool          // its programs had them
	accepted     []int         // the known failures that it has had, by their number
	isDistinct   bool          // only a failure with its Signature is like it
	knownHangs   int           // how many of its first hangs the test has accepted
	cause        string        // of its failure, once that was needed to accept it
	slow         *slowRecovery // nil, unless it has passed only with its longer calm time
	finding      *finding      // of the failure Found
	short        *Outcome      // of a run that has not recovered in the longest calm time: the same with the usual one

	// keeps is what shrinking must keep besides the failure, in a run in which a holder and a rival cross at the edge of a
	// lease. Otherwise it is nil.
	keeps func(*history.History) bool
}

// Failed reports whether the run has failed.
func (o *Outcome) Failed() bool { return o.Failure != None }

// hasFailedTest reports whether the code has failed its testing.T, which nothing can take back.
func (o *Outcome) hasFailedTest() bool {
	return o.Failure == Marked && !o.notes.WouldFailTest || o.Failure == Exited
}

// Keep copies the memory that the next run would use again, and returns o.
func (o *Outcome) Keep() *Outcome {
	if o.History == nil || o.kept {
		return o
	}
	h := *o.History
	h.All, h.Texts, h.Calls = slices.Clone(h.All), slices.Clone(h.Texts), slices.Clone(h.Calls)
	o.History, o.kept = &h, true
	o.Verdict.Blocks, o.Verdict.TTLs = slices.Clone(o.Verdict.Blocks), slices.Clone(o.Verdict.TTLs)
	o.Blamed.Blocks, o.Blamed.TTLs = o.Verdict.Blocks, o.Verdict.TTLs
	return o
}

// Shrinkable reports whether the failure can be recognized in another run.
func (o *Outcome) Shrinkable() bool {
	return o.History != nil && (o.Violation != nil || o.Panic != nil || o.isOfTheCode())
}

// at returns the true time of a shrinkable failure.
func (o *Outcome) at() int64 {
	switch {
	case o.Violation != nil:
		return o.Violation.At
	case o.Panic != nil:
		return o.Panic.At
	case o.Failure == Found:
		return o.finding.at
	}
	return o.History.End
}

// Kind returns a few words that are the same in each run of a scenario, as rapid demands.
func (o *Outcome) Kind() string {
	switch {
	case o.Violation != nil:
		return o.Violation.Invariant.String()
	case o.Panic != nil:
		return "the code failed at " + place(o.Panic)
	case o.Failure == Found:
		return string(o.finding.name)
	}
	return "the run did not reach its end"
}

// Signature returns what the failures have in common that are reported as one. A hang stands for the checks that fail with it.
func (o *Outcome) Signature() string {
	switch hang := o.unknownHang(); {
	case hang != nil:
		return "a hang in " + hang.Function()
	case o.Violation != nil:
		return fmt.Sprintf("%v of %q", o.Violation.Invariant, target.Family(o.Violation.Key))
	case o.Panic != nil:
		return origin(o.Panic)
	case o.Failure == Found:
		return o.finding.signature()
	}
	return fmt.Sprint("failure ", o.Failure, " ", o.line())
}

// LetsSearchGoOn reports whether other runs can still be judged after this failure.
func (o *Outcome) LetsSearchGoOn() bool {
	return slices.Contains([]Failure{Violated, Fatal, Panicked, NeverEnds, Found}, o.Failure) && !o.SharesMemory()
}

// ofTheWork are the invariants that only the code under a lock can violate.
var ofTheWork = []scenario.Invariant{
	scenario.StaleWrite, scenario.LostUpdate, scenario.NoRecovery, scenario.StuckShutdown,
}

// ofTheLock reports whether a violation is about a lock that reports its leases, and not about the work under it.
func (o *Outcome) ofTheLock() bool {
	v := o.Violation
	overrun := v.Invariant == scenario.TrustedTooLong && v.At > v.Lease.TrustEnds
	if overrun || slices.Contains(ofTheWork, v.Invariant) {
		return false
	}
	return slices.ContainsFunc(o.History.All, func(e history.Event) bool {
		if v.Lease == nil {
			return e.Kind == history.Wanted || e.Kind == history.Granted
		}
		reports := e.Kind == history.Granted || e.Kind == history.Extended
		return reports && o.History.Text(e.Owner) == v.Lease.Owner
	})
}

// Like reports whether another run failed in the same way.
func (o *Outcome) Like(other *Outcome) bool {
	switch {
	case !other.Failed(), o.isDistinct && other.Signature() != o.Signature():
		return false
	case o.Violation != nil:
		return slices.Contains(other.Blamed.Broken(), o.Violation.Invariant)
	case o.Panic != nil:
		return other.Panic != nil && origin(other.Panic) == origin(o.Panic)
	case o.Failure == Found:
		return other.Signature() == o.Signature()
	}
	return o.isOfTheCode() && other.Failure == o.Failure && other.History != nil
}

// isOfTheCode reports whether the code has ended the run, or has kept it from ending.
func (o *Outcome) isOfTheCode() bool {
	return o.Failure == Exited || o.Failure == NeverEnds || o.Failure == Spins || o.Failure == Found
}

// has reports whether the run has an event of a kind.
func (o *Outcome) has(kind history.EventKind) bool {
	return slices.ContainsFunc(o.History.All, func(e history.Event) bool { return e.Kind == kind })
}

// origin returns the type of a panic's value, and the line of code where it happened.
func origin(p *world.Panic) string { return fmt.Sprintf("%T %s", p.Value, place(p)) }

// place returns the line of code where a panic happened.
func place(p *world.Panic) string {
	if frames := ownFrames(p); len(frames) > 0 {
		return fmt.Sprintf("%s:%d", frames[0].File, frames[0].Line)
	}
	return ""
}

// ownFrames returns the part of a panic's stack that belongs to the workload.
func ownFrames(p *world.Panic) []callsite.Frame { return callsite.Workload(callsite.Parse(p.Stack)) }
