package margin

import (
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/run/config"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/scenario"
)

// A Testbed runs the code for a measurement. It returns nil for a run that has no history.
type Testbed interface {
	// FaultFree returns a scenario without faults, in which the holder has the worst clock that the space allows.
	FaultFree(clients int64, holder int) scenario.Scenario

	// Try runs a scenario of the space. A failure in it is one of the test.
	Try(scenario.Scenario) *outcome.Outcome

	// Once is Try for the only run of a follow-up. Ok says whether the space has its scenario.
	Once(sc scenario.Scenario, ok bool) searchplan.Reason

	// Probe runs a scenario that correct code need not withstand. The rule excuses its failure.
	Probe(scenario.Scenario, rules.Excuse) *outcome.Outcome

	// Prefer asks for the violation of the last Try to be the one that is reported. Shrinking keeps what it shows.
	Prefer(shows func(*history.History) bool)

	Status() target.Status

	// AimsOutageOf reports whether the search has outages that outlast some time, so that correct code must withstand them.
	AimsOutageOf(length clock.Duration) bool

	// FoundLease tells the search of a lease that none of its outages outlasts.
	FoundLease(length clock.Duration)
}

// A Config says what to measure.
type Config struct {
	Space      space.Space
	Options    *config.Config // of the test
	OnlyMargin bool           // no violation is sought for a negative margin, and the Result has no FollowUps

	Work     target.WorkKind
	Holder   int   // the number of a client, or AnyHolder
	Clients  int64 // how many a run needs, so that it has each client that does the work by code of its own
	HasRoles bool  // there are several such clients, so each is tried as the rival

	// These suggest how long the lease is.
	TTLs           []time.Duration  // for which scenarios are drawn
	LongTTLs       []clock.Duration // of keys that live so long that they are more likely cache entries
	LongestRenewed clock.Duration   // the longest TTL of a key that a client renews again and again

	Observer Observer // may be nil
}

// An Observer sees each step of a measurement, and decides nothing. The transcripts in testdata are written by one.
type Observer interface {
	seeBaseline(*baseline)
	seeCutPoint(cutPoint)
	seeTrial(purpose string, s trialResult)
	seeOverlap(trial, *outcome.Outcome)
	seeEstimate(estimate)
}

// AnyHolder lets each seed take the next client as the holder, because clients may differ.
const AnyHolder = -1

// A Result is what a measurement has shown. Its entries have ended, and are in no search plan yet.
type Result struct {
	Grant    *searchplan.Entry   // the margin after the request that grants the lease
	Renewals []*searchplan.Entry // the margin after each distinct request during the work

	FollowUps []FollowUp

	// Refute makes a random search for a smaller margin, and lowers the least margin of the entries to what it finds. It is
	// nil if there is no margin.
	Refute func(seed uint64) searchplan.Reason

	LacksViolation     bool // unfenced work has a negative margin, and no run has failed by that
	HasAcceptedOverlap bool // a run in which holder and rival overlap has had a failure that the test accepts
}

// Measure measures the drift margin of one piece of work.
func Measure(testbed Testbed, c Config) Result {
	runs := newBudget(testbed, c)
	m := &measurement{env: newEnv(runs, c), budget: runs, spec: baselineSpec{seed: 1, holder: c.Holder, clients: c.Clients}}
	m.byRequest = []*requestEstimates{{Entry: &searchplan.Entry{Subject: searchplan.Work, Name: c.Work.Name}}}
	m.run()
	result := Result{Grant: m.byRequest[0].Entry, FollowUps: m.followUps, HasAcceptedOverlap: m.hasAcceptedOverlap}
	for _, renewal := range m.byRequest[1:] {
		result.Renewals = append(result.Renewals, renewal.Entry)
	}
	if least := m.leastMargin(); least != nil && len(m.origins) > 0 {
		result.Refute = m.refute
		result.LacksViolation = least.Rounded() < 0 && least.Unfenced && !m.hasShownOverlap()
	}
	return result
}

// An env is what all steps of one measurement share.
type env struct {
	Config
	target.Editor
	settings space.Settings
	testbed  Testbed

	overlap            clock.Duration // for how long holder and rival work at once, in the violation that the Testbed has
	hasAcceptedOverlap bool           // see Result
}

func newEnv(testbed Testbed, c Config) *env {
	return &env{Config: c, Editor: target.NewEditor(c.Space), settings: c.Space.Settings(), testbed: testbed}
}

// show hands a step to the Observer, if there is one.
func (v *env) show(step func(Observer)) {
	if v.Observer != nil {
		step(v.Observer)
	}
}

func (v *env) mayRun() bool { return v.testbed.Status().MayRun() }

// try runs a scenario if the space has it, which ok says, and if the search goes on.
func (v *env) try(sc scenario.Scenario, ok bool) *outcome.Outcome {
	if !ok || !v.mayRun() {
		return nil
	}
	return v.testbed.Try(sc)
}
