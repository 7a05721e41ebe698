package rules

import "slices"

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
)

// A WarningRow describes a warning.
type WarningRow struct {
	Name Warning

	// Gates is true if the warning fails a strict test. It is false if a correct test may get the warning with some seeds only.
	Gates    bool
	Sentence string
}

// Warnings has each Warning, in the order in which they are printed.
var Warnings = []WarningRow{
	{TimeCut, true, "The time budget or `-timeout` has cut the usual search."},
	{BudgetCut, true, "The time budget did not fit before `-timeout`."},
	{NoEvidence, true, "Nothing shows that the code worked, or that a machine which it called did."},
	{FailingCommand, true, "A Redis command gets an error without any fault, and has never succeeded."},
	{RefusedRequests, true, "An HTTP server has answered only with 401 or 403."},
	{UndeclaredName, true, "`p.Reached` has a name that `Sometimes` lacks."},
	{NegativeMargin, true, "The drift margin is negative, and no run has failed by that."},
	{UnmeasuredWork, true, "Under `MinMargin`, a variant of measured work has no margin: a similar or drawn name, " +
		"or another role. Or a rival waits for its schedule, or `-short` has left a margin out."},
	{NoControl, true, "The negative control could not take the lock away, or a test that marks no work has passed without it."},
	{SilentWait, true, "A request still waits on a silenced connection at the end of a run."},
	{SharedPath, true, "Two machines have used a file or folder that a run created."},
	{SharedVariables, true, "`OwnVariables` could not prepare a package."},
	{BusyLoop, true, "The code repeats a request, a poll or a wait with next to no time in between."},
	{StaleFile, true, "A saved failure can't show any more whether its bug is fixed. If only an input is no longer drawn, this does not gate."},
	{UnusedClass, true, "A class of faults that `With` asks for was in no scenario."},
	{AlwaysAccepted, true, "An accepted failure occurs in every run."},
	{NeverAccepted, false, "An accepted failure has not occurred."},
	{RecoversSlowly, false, "A check of `p.Eventually` has held only after a longer calm time."},
	{UnjudgedCheck, false, "Such a check had not returned at the end of some runs."},
	{SparedPreemption, false, "The search has stopped preempting in a function."},
	{RunsDiffer, false, "Two runs of one scenario differed."},
}

// Row returns the number of the warning's row, or -1 if no warning has that name.
func (w Warning) Row() int {
	return slices.IndexFunc(Warnings, func(row WarningRow) bool { return row.Name == w })
}
