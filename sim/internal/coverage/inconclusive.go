package coverage

import (
	"fmt"
	"slices"
)

// This file has the table of the reasons why runs that all passed show nothing. Each is in the file of its analyzer, but for
// those of sweeps.

// An Inconclusive says why runs that have passed show nothing.
type Inconclusive struct {
	What   string `json:"what,omitzero"` // a clause, such as "no lock was granted"
	Advice string `json:"cure,omitzero"` // sentences

	// IsFarFromDeadline says that all leases have ended early. A sweep then fits the Advice to the settings of its cell.
	IsFarFromDeadline bool `json:"-"`
}

// Err returns the failure of a test that has made so many runs. Source says where their scenarios came from.
func (i *Inconclusive) Err(runs int, source string) error {
	return fmt.Errorf("%s in %d scenarios (%s), so the test is inconclusive. %s", i.What, runs, source, i.Advice)
}

// A Claim is what runs are meant to show.
type Claim uint8

const (
	// CodeIsCorrect is the claim of a test. Its own checks may be all that it has, so it needs no known lock.
	CodeIsCorrect Claim = iota

	// DeadlinesHold is the claim of a sweep's cell. It also needs leases that came near their deadline.
	DeadlinesHold
)

// EnoughRuns is the number of runs from which on it is not by chance that something never happened.
const EnoughRuns = 20

// A reason is a row of the table.
type reason struct {
	name string
	when condition

	// check returns what is wrong, or nil.
	check func(e *Evidence, claim Claim) *Inconclusive
}

// A condition limits when a reason counts.
type condition uint8

const (
	always condition = 0

	afterEnoughRuns       condition = 1 << iota
	afterEnoughRunsOfTest           // the cell of a sweep may have fewer
	afterMoreRuns                   // Check goes on to EnoughRuns, but the reason also counts if there can be no more runs
	withoutControl
	inSweeps
)

// reasons are in the order in which they are reported: a reason comes before those that may follow from it.
var reasons = slices.Concat([]reason{
	{"calm-exit", always, func(e *Evidence, _ Claim) *Inconclusive { return e.Reach.FaultFreeExit }},
	{"no-listener", always, noListener},
	{"idle-host", always, idleHost},
	{"never-worked", always, neverWorked},
	{"only-refusals", afterMoreRuns, onlyRefusals},
	{"no-request", always, noRequest},
	{"no-exchange", always, noExchange},
	{"unworked-destination", always, unworkedDestination},
	{"unserved-users", always, unservedUsers},
	{"check-never-returned", always, checkNeverReturned},
	{"unmatched-lock-keys", afterMoreRuns, unmatchedLockKeys},
	{"lock-in-memory", always, lockInMemory},
	{"unmatched-promises", afterEnoughRuns, unmatchedPromises},
	{"ended-before-write", afterEnoughRuns, endedBeforeWrite},
	{"nothing-to-pause", always, nothingToPause},
	{"only-lock-checked", always, onlyLockChecked},
	{"only-reads", always, onlyReads},
	{"untimed-lease", always, untimedLease},
	{"runs-too-short", afterEnoughRunsOfTest, runsTooShort},
}, guesses, []reason{
	{"control-failed", always, controlFailed},
	{"control-passed", always, controlPassed},
	{"no-grant", inSweeps, noGrant},
	{"unknown-deadline", inSweeps, unknownDeadline},
	{"far-from-deadline", inSweeps, farFromDeadline},
})

// guesses are the reasons for which the negative control has an experiment. After that has passed, they may say why.
var guesses = []reason{
	{"unjudged-writes", withoutControl, unjudgedWrites},
	{"no-rival", withoutControl | afterEnoughRuns, noRival},
	{"no-common-key", withoutControl | afterEnoughRuns, noCommonKey},
	{"instant-sections", withoutControl, instantSections},
}

// Inconclusive returns why the runs do not support a claim, or nil if they do. There must be a run.
func (e *Evidence) Inconclusive(claim Claim) *Inconclusive {
	return e.firstOf(reasons, claim, e.Control.Controls > 0)
}

func (e *Evidence) firstOf(list []reason, claim Claim, controlled bool) *Inconclusive {
	for _, r := range list {
		switch {
		case r.when&afterEnoughRuns != 0 && e.Runs < EnoughRuns:
		case r.when&afterEnoughRunsOfTest != 0 && e.Runs < EnoughRuns && claim == CodeIsCorrect:
		case r.when&withoutControl != 0 && controlled:
		case r.when&inSweeps != 0 && claim != DeadlinesHold:
		default:
			if found := r.check(e, claim); found != nil {
				return found
			}
		}
	}
	return nil
}

// Undecided reports whether more runs could remove a reason, or make it count against a test.
func (e *Evidence) Undecided() bool {
	return e.Runs < EnoughRuns && slices.ContainsFunc(reasons, func(r reason) bool {
		return r.when&(afterEnoughRuns|afterEnoughRunsOfTest|afterMoreRuns) != 0 && r.check(e, CodeIsCorrect) != nil
	})
}

// because returns an Inconclusive if something holds, and otherwise nil.
func because(holds bool, what, advice string) *Inconclusive {
	if !holds {
		return nil
	}
	return &Inconclusive{What: what, Advice: advice}
}

func noGrant(e *Evidence, _ Claim) *Inconclusive {
	return because(e.Grants == 0, "no lock was granted", "A lock of your own needs simtest.LockKeys or p.Holds.")
}

func unknownDeadline(e *Evidence, _ Claim) *Inconclusive {
	return because(e.Near == 0 && e.Timed == 0, "no lease was seen in use near its deadline", "Measure a lease of "+
		"your own with Experiment.Margins. Here it needs loss, and p.Holds or else simtest.LockKeys with marked work.")
}

func farFromDeadline(e *Evidence, _ Claim) *Inconclusive {
	if e.Near > 0 {
		return nil
	}
	const advice = "Hold it for longer, or add pauses or loss."
	return &Inconclusive{What: "no lease came near its deadline", Advice: advice, IsFarFromDeadline: true}
}

var longerRuns = [...]string{
	CodeIsCorrect: "Give the space a longer Length.",
	DeadlinesHold: "Set a longer Scenario.Until in Experiment.Edit.",
}
