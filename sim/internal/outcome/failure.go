package outcome

import (
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/run/world"
)

// A Failure says how a run has failed. Its Kind says which of the other fields describe that.
type Failure struct {
	Kind        Kind
	Violation   *invariants.Violation // not nil exactly if Kind is Violated
	Finding     *Finding              // not nil exactly if Kind is Found
	Panic       *world.Panic
	Format      string // of the call of p.Fatalf, or the name of the p.Assert
	Err         error
	Lacking     []string // the commands that the simulated Redis lacks
	HasDataRace bool     // the race detector has reported one during the run, which fails the testing.T

	// Short is the same failure with the usual recovery period, which is faster to shrink. It is nil unless the recovery
	// period has grown.
	Short *Outcome
}

// A Kind is a way in which a run fails.
type Kind uint8

const (
	None        Kind = iota
	Violated         // an invariant: see Failure.Violation
	Fatal            // the code called p.Fatalf: see Failure.Panic, as for the next two
	Panicked         // the code panicked
	Quit             // a program exited with an error in a run without faults
	Exited           // the code called t.FailNow, or runtime.Goexit
	Marked           // the code called t.Errorf, or t.Fail
	NeverEnds        // the code does not return when its context ends: see Failure.Err, as for the next three
	Spins            // it loops without waiting
	TooLong          // the run has too many events
	Unfinished       // the scenario could not be run to its end for another reason
	Unsimulated      // the code needs what the servers lack: see Failure.Lacking
	Misused          // the test has made a call that the scenario cannot honour: see Failure.Err
	Interrupted      // the deadline of the test, or a signal, has ended the run
	Found            // the run has the finding that its scenario fails on: see Failure.Finding
)

// A Trait is what some kinds of failure have in common.
type Trait uint16

const (
	Recognizable Trait = 1 << iota // another run can show the same failure, so it can be shrunk
	OfCheck                        // an invariant or an assertion has failed, which simtest.Accept can name
	NeedsStacks                    // the code has ended the run or has got stuck, which only its stacks show
	OfTiming                       // a wrong comparison of times can cause it
	ThroughT                       // the code has used its testing.T, so each rerun writes to the test's log
	NoVerdict                      // the test asks for what cannot be simulated, so the run shows nothing about the code
	Contained                      // it leaves nothing behind that would disturb later runs
)

var traits = [...]Trait{
	Violated:    Recognizable | OfTiming | Contained | OfCheck,
	Fatal:       Recognizable | OfTiming | Contained | OfCheck,
	Panicked:    Recognizable | OfTiming | Contained,
	Quit:        Recognizable,
	Exited:      Recognizable | ThroughT | NeedsStacks,
	Marked:      ThroughT,
	NeverEnds:   Recognizable | OfTiming | Contained | NeedsStacks,
	Spins:       Recognizable | OfTiming | NeedsStacks,
	TooLong:     OfTiming,
	Unfinished:  0,
	Unsimulated: NoVerdict,
	Misused:     NoVerdict,
	Interrupted: 0,
	Found:       Recognizable | OfTiming | Contained | NeedsStacks,
}

// Is reports whether the failure has a trait.
func (f *Failure) Is(t Trait) bool { return traits[f.Kind]&t != 0 }

// Shrinkable reports whether the failure can be recognized in another run.
func (o *Outcome) Shrinkable() bool { return o.History != nil && o.Is(Recognizable) }

// MayRerun reports whether this process can repeat a shrinkable failure without writing to the test's log.
func (o *Outcome) MayRerun() bool { return o.Shrinkable() && !o.Is(ThroughT) }

// Failed reports whether the run has failed.
func (o *Outcome) Failed() bool { return o.Kind != None }

// HasFailedTest reports whether the code has failed its testing.T, which nothing can take back.
func (o *Outcome) HasFailedTest() bool {
	return o.Kind == Marked && !o.Notes.WouldFailTest || o.Kind == Exited
}

// At returns the true time of a shrinkable failure.
func (o *Outcome) At() int64 {
	switch {
	case o.Violation != nil:
		return o.Violation.At
	case o.Panic != nil:
		return o.Panic.At
	case o.Kind == Found:
		return o.Finding.At
	}
	return o.History.End
}

// Label returns a few words that are the same in each run of a scenario, as rapid requires.
func (o *Outcome) Label() string {
	switch {
	case o.Violation != nil:
		return o.Violation.Invariant.String()
	case o.Panic != nil:
		return "the code failed at " + panicLine(o.Panic)
	case o.Kind == Found:
		return string(o.Finding.Name)
	}
	return "the run did not reach its end"
}

// LetsSearchGoOn reports whether other runs can still be judged after this failure.
func (o *Outcome) LetsSearchGoOn() bool {
	return o.Is(Contained) && !o.SharesMemory()
}
