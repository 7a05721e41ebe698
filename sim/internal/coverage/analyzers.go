package coverage

import (
	"driftlock/sim/internal/outcome"
)

// An analyzer looks for one kind of problem in the runs that have passed, as an analyzer of go vet does in a package. Its
// file has all of it: a struct with its state, the functions that add a run to that, and the conditions and words of its
// warnings and of its reasons in inconclusive.go. It may read the state of others. Each function may be nil.
type analyzer struct {
	observe  func(*Evidence, run)     // adds a run to a state that is a part of Observed
	add      func(*Coverage, run)     // adds it to one that is a part of analyzed
	join     func(c, other *Coverage) // joins the fields that addFields leaves out, before the others
	warnings func(*Coverage) Warnings
}

// A run is one that has passed, with its test.
type run struct {
	Test
	*outcome.Outcome
	isAimed bool
}

var analyzers = []analyzer{
	destinationAnalyzer, trafficAnalyzer, idleAnalyzer, admissionAnalyzer, reachAnalyzer, exchangeAnalyzer, markAnalyzer,
	lockAnalyzer, actionAnalyzer, modelAnalyzer, controlAnalyzer, workAnalyzer, marginAnalyzer, peerAnalyzer,
	driftAnalyzer, acceptAnalyzer, recoveryAnalyzer, checkAnalyzer, sometimesAnalyzer, limitAnalyzer, settingAnalyzer,
	longTTLAnalyzer, clockAnalyzer,
}

// Observed has the states that decide whether runs are evidence at all, which a sweep needs too.
type Observed struct {
	Traffic    traffic        `json:",embed"`
	Called     destinationUse `json:",embed"`
	HTTPAuth   admissions     `json:",embed"`
	Reach      reach          `json:",embed"`
	Answers    exchanges      `json:",embed"`
	Marks      marks          `json:",embed"`
	Locks      locks          `json:",embed"`
	Acquires   acquires       `json:",embed"`
	Assertions returnedChecks `json:",embed"`
	Control    controlRuns    `json:",embed"`
}

// analyzed has the states that only a test needs.
type analyzed struct {
	Repeat         actionUse      `json:",embed"`
	Models         modelUse       `json:",embed"`
	SkippedControl skippedControl `json:",embed"`
	MarkedWork     markedWork     `json:",embed"`
	Peers          peerUse        `json:",embed"`
	KnownFailures  acceptedRuns   `json:",embed"`
	Recovery       recoveries     `json:",embed"`
	HungChecks     hungChecks     `json:",embed"`
	Sometimes      reachedNames   `json:",embed"`
	Limits         limits         `json:",embed"`
	Settings       settingEffects `json:",embed"`
	Clocks         coveredClocks  `json:",embed"`
}
