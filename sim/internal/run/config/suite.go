package config

import "driftlock/sim/scenario"

// A Suite makes a call of Check one part of a larger test, such as simlock.Test. A saved scenario is judged the
// same without it.
type Suite struct {
	// IsSet is true in a suite. Its user has neither the space nor the workload, so no message advises changing them.
	IsSet bool

	// IsNews, unless nil, reports whether the suite has not yet printed a notice of some name.
	IsNews func(name string) bool

	// LeaseAdvice, unless it is "", takes the place of the advice that follows from a measured margin.
	LeaseAdvice string

	// Scenarios is the most random scenarios that the search tries. 0 means the usual number.
	Scenarios int

	// Draw, unless nil, adds the suite's own faults and inputs to the nth random scenario, from 1. Unlike an edit of the
	// space, it leaves the fault-free runs alone, and shrinking may take away what it has added.
	Draw func(sc *scenario.Scenario, nth uint64)

	// Expects, unless nil, reports whether a failure is known. Check logs such a failure, and neither saves it nor fails
	// the test. The argument is the format of the call of Process.Fatalf, or "" for any other kind of failure.
	Expects func(format string) bool

	// OnLateReply, unless nil, is called by simtest.Margins if a late reply makes the holder stop later.
	OnLateReply func()

	// OnResult is called at the end of a search. It is not called for a replay, nor in a shard that has found nothing.
	// If the result has Lacking, the suite must report that, because Check does not.
	OnResult func(Result)
}

// A Result is what a search has shown.
type Result struct {
	HasFailed   bool
	Reason      string   // of the first failure, in one line
	Format      string   // of the first failure: see Suite.Expects
	IsExpected  bool     // Suite.Expects holds for all failures
	HasAccepted bool     // a failure that the test accepts has occurred
	HasCause    bool     // the first failure needs a fault or bad clocks
	Lacking     []string // what the code has used in that failure, and the simulated Redis lacks
	LeftOut     int      // the planned faults that a longer search would try
}
