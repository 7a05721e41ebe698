package rules

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	"driftlock/internal/simdata/finding"
)

// A Warning names a reason why a pass shows less than it seems to. Users and records have these names, so none may change.
type Warning string

const (
	TimeCut          Warning = "time-cut"
	BudgetCut        Warning = "budget-cut"
	NoEvidence       Warning = "no-evidence"
	FailingCommand   Warning = "failing-command"
	RefusedRequests  Warning = "refused-requests"
	UndeclaredName   Warning = "undeclared-name"
	NegativeMargin   Warning = "negative-margin"
	UnmeasuredWork   Warning = "unmeasured-work"
	VariantMargin    Warning = "variant-margin"
	NoControl        Warning = "no-control"
	SilentWait       Warning = "silent-wait"
	SharedPath       Warning = "shared-path"
	SharedVariables  Warning = "shared-variables"
	BusyLoop         Warning = "busy-loop"
	StaleFile        Warning = "stale-file"
	UnusedClass      Warning = "unused-class"
	AlwaysAccepted   Warning = "always-accepted"
	NeverAccepted    Warning = "never-accepted"
	RecoversSlowly   Warning = "slow-recovery"
	UnjudgedCheck    Warning = "unjudged-check"
	SparedPreemption Warning = "spared-preemption"
	RunsDiffer       Warning = "runs-differ"

	UnacceptedMargin Warning = "unaccepted-margin"
	NoDeadline       Warning = "no-deadline"
	NoMargin         Warning = "no-margin"
	UntriedDrift     Warning = "untried-drift"
	UnnoticedWork    Warning = "unnoticed-work"
	NothingChecked   Warning = "nothing-checked"
	StuckAction      Warning = finding.StuckAction
	StuckCall        Warning = finding.StuckCall
	GoroutineLeak    Warning = finding.GoroutineLeak
	RetryStorm       Warning = finding.RetryStorm
	ForeignDelete    Warning = finding.ForeignDelete
	StopsWorking     Warning = finding.StopsWorking
	NeverWorks       Warning = "never-works"
	UnseenWrites     Warning = "unseen-writes"
	FailsInSilence   Warning = "fails-in-silence"
	IdleAction       Warning = "idle-action"
	UnjudgedModel    Warning = "unjudged-model"
	UnknownOutcome   Warning = "unknown-outcome"
)

// A Gate is a setting of DRIFTLOCK_STRICT. Each fails a test on more warnings than the one before.
type Gate uint8

const (
	NoGate    Gate = iota
	FixedGate      // "1": the warnings that gated in release 9284850c, so that a test which passes it keeps passing
	FullGate       // "all": also those of later releases
)

// Set parses the setting.
func (g *Gate) Set(text string) error {
	isOn, err := strconv.ParseBool(text)
	switch {
	case text == "all":
		*g = FullGate
	case err != nil:
		return errors.New(`write "all", 1 or 0`)
	case isOn:
		*g = FixedGate
	default:
		*g = NoGate
	}
	return nil
}

// A WarningRow describes a warning.
type WarningRow struct {
	Name Warning

	// Gate is the weakest that fails a test on the warning. It is NoGate if a correct test may get the warning with some seeds
	// only. A new warning gets FullGate.
	Gate     Gate
	Sentence string
}

// Warnings has each Warning, in the order in which they are printed.
var Warnings = []WarningRow{
	{TimeCut, FixedGate, "The time budget or `-timeout` has cut the usual search."},
	{BudgetCut, FixedGate, "The time budget did not fit before `-timeout`."},
	{NoEvidence, FixedGate, "Nothing shows that the code worked, or that a machine which it called did."},
	{FailingCommand, FixedGate, "A Redis command gets an error without any fault, and has never succeeded."},
	{RefusedRequests, FixedGate, "An HTTP server has answered only with 401 or 403."},
	{UndeclaredName, FixedGate, "`p.Reached` has a name that `Sometimes` lacks."},
	{NegativeMargin, FixedGate, "The drift margin is negative, and no run has failed by that."},
	{UnmeasuredWork, FixedGate, "Under `MinMargin`, a variant of measured work has no margin: a similar or drawn name, " +
		"or another role. Or a rival waits for its schedule, or `-short` has left a margin out."},
	{NoControl, FixedGate, "The negative control could not take the lock away and no margin was measured, " +
		"or a test that marks no work has passed without it."},
	{SilentWait, FixedGate, "A request still waits on a silenced connection at the end of a run."},
	{SharedPath, FixedGate, "Two machines have used a file or folder that a run created."},
	{SharedVariables, FixedGate, "`OwnVariables` could not prepare a package."},
	{BusyLoop, FixedGate, "The code repeats a request, a poll or a wait with next to no time in between."},
	{StaleFile, FixedGate, "A saved failure can't show any more whether its bug is fixed. If only an input is no longer drawn, this does not gate."},
	{UnusedClass, FixedGate, "A class of faults that `With` asks for was in no scenario."},
	{AlwaysAccepted, FixedGate, "An accepted failure occurs in every run."},
	{VariantMargin, FullGate, "The same as `negative-margin` or `unmeasured-work`, from the fourth similar name, " +
		"the seventh set of inputs, or the thirteenth kind of work on; or of work that checks its context only once."},
	{UnacceptedMargin, FullGate, "The same as `negative-margin`, in a test that accepts a failure which is no overlap of that work."},
	{NoDeadline, FullGate, "A holder still works after a pause that outlasts its lease."},
	{NoMargin, FullGate, "Work needs a drift margin, and the search could not measure one."},
	{UntriedDrift, FullGate, "Without machines, the holder's deadline has not followed its clock, and that drift would use up the margin."},
	{UnnoticedWork, FullGate, "The negative control has noticed other work, but not this."},
	{NothingChecked, FullGate, "The code takes a lock or keeps a heartbeat, and no run has got to a mark, `p.Reached`, " +
		"`p.Eventually` or an action."},
	{StopsWorking, FullGate, "An action that is always answered without faults, or marked work that always recurs, does not " +
		"after them. Only the full gate looks for this."},
	{NeverWorks, FullGate, "An action has got only the status 5xx or 405 in all runs without faults."},
	{StuckAction, FullGate, "An action of `Repeat` has not returned after the longest calm time."},
	{StuckCall, FullGate, "A call on a silent connection waits for good, or its client never sends a request again."},
	{FailsInSilence, FullGate, "A run fails when a connection goes silent, and the space does not ask for that. " +
		"Only the full gate tries that fault unasked."},
	{GoroutineLeak, FullGate, "Goroutines pile up at one line: they are left in a channel send, keep growing in the calm time, " +
		"or stay behind after each call of an action."},
	{RetryStorm, FullGate, "A request fails 500 times, and no timer comes between most of the attempts."},
	{ForeignDelete, FullGate, "A client deletes the key of its lock while that has another client's value."},
	{IdleAction, FullGate, "An action of `Repeat` has always called `SkipAction`."},
	{UnjudgedModel, FullGate, "The test uses `sim/model`, which has judged no read, or none after the time of `StaleFor`."},
	{UnseenWrites, FullGate, "The test writes to variables of `sim/model`, and no read has seen a written value."},
	{UnknownOutcome, NoGate, "Each call that an action has given to `sim/model` was `Unknown`."},
	{NeverAccepted, NoGate, "An accepted failure has not occurred."},
	{RecoversSlowly, NoGate, "A check of `p.Eventually` has held, or a wait has ended, only after a longer calm time."},
	{UnjudgedCheck, NoGate, "Such a check had not returned at the end of some runs, or a longer run could not confirm `stops-working`."},
	{SparedPreemption, NoGate, "The search has stopped preempting in a function."},
	{RunsDiffer, NoGate, "Two runs of one scenario differed."},
}

// Row returns the number of the warning's row, or -1 if no warning has that name.
func (w Warning) Row() int {
	return slices.IndexFunc(Warnings, func(row WarningRow) bool { return row.Name == w })
}

// Cut splits an allowance such as "no-deadline:job-*" into the name of a warning and a pattern of what it may be about.
// The pattern is "*" if there is none.
func (w Warning) Cut() (name Warning, pattern string) {
	text, pattern, hasPattern := strings.Cut(string(w), ":")
	if !hasPattern {
		pattern = "*"
	}
	return Warning(text), pattern
}

// For returns the allowance of the warning about one action or piece of work, or with "" about any. Cut is its inverse.
func (w Warning) For(about string) string {
	if about == "" {
		return string(w)
	}
	return string(w) + ":" + about
}

// Allowances are the arguments of simtest.AllowWarnings.
type Allowances []Warning

// Cover reports whether a test has allowed a warning about some work or action.
func (list Allowances) Cover(w Warning, about string) bool {
	return slices.ContainsFunc(list, func(allowed Warning) bool {
		name, pattern := allowed.Cut()
		return name == w && Match(pattern, about)
	})
}
