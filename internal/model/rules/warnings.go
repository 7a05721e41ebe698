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
)

// A WarningRow describes a warning.
type WarningRow struct {
	Name     Warning
	Gate     Gate
	Sentence string
}

// A Gate says in which tests a warning is a failure.
type Gate uint8

const (
	GateNever  Gate = iota // a correct test may get the warning with some seeds only
	GateStrict             // DRIFTLOCK_STRICT=1 gates on it
	GateAll                // DRIFTLOCK_STRICT=1 does not, because release 9284850c had no such warning
)

// Warnings has each Warning, in the order in which they are printed.
var Warnings = []WarningRow{
	{TimeCut, GateStrict, "The time budget or `-timeout` has cut the usual search."},
	{BudgetCut, GateStrict, "The time budget did not fit before `-timeout`."},
	{NoEvidence, GateStrict, "Nothing shows that the code worked, or that a machine which it called did."},
	{FailingCommand, GateStrict, "A Redis command gets an error without any fault, and has never succeeded."},
	{RefusedRequests, GateStrict, "An HTTP server has answered only with 401 or 403."},
	{UndeclaredName, GateStrict, "`p.Reached` has a name that `Sometimes` lacks."},
	{NegativeMargin, GateStrict, "The drift margin is negative, and no run has failed by that."},
	{UnmeasuredWork, GateStrict, "Under `MinMargin`, a variant of measured work has no margin: a similar or drawn name, " +
		"or another role. Or a rival waits for its schedule, or `-short` has left a margin out."},
	{VariantMargin, GateAll, "The same as `negative-margin` or `unmeasured-work`, from the fourth similar name, " +
		"the seventh set of inputs, or the thirteenth kind of work on."},
	{NoControl, GateStrict, "The negative control could not take the lock away, or a test that marks no work has passed without it."},
	{SilentWait, GateStrict, "A request still waits on a silenced connection at the end of a run."},
	{SharedPath, GateStrict, "Two machines have used a file or folder that a run created."},
	{SharedVariables, GateStrict, "`OwnVariables` could not prepare a package."},
	{BusyLoop, GateStrict, "The code repeats a request, a poll or a wait with next to no time in between."},
	{StaleFile, GateStrict, "A saved failure can't show any more whether its bug is fixed. If only an input is no longer drawn, this does not gate."},
	{UnusedClass, GateStrict, "A class of faults that `With` asks for was in no scenario."},
	{AlwaysAccepted, GateStrict, "An accepted failure occurs in every run."},
	{NeverAccepted, GateNever, "An accepted failure has not occurred."},
	{RecoversSlowly, GateNever, "A check of `p.Eventually` has held only after a longer calm time."},
	{UnjudgedCheck, GateNever, "Such a check had not returned at the end of some runs."},
	{SparedPreemption, GateNever, "The search has stopped preempting in a function."},
	{RunsDiffer, GateNever, "Two runs of one scenario differed."},
}

// Row returns the number of the warning's row, or -1 if no warning has that name.
func (w Warning) Row() int {
	return slices.IndexFunc(Warnings, func(row WarningRow) bool { return row.Name == w })
}
