package coverage

import (
	"fmt"

	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/outcome/target"
)

// The search can't measure the drift margin of all work. This file words each reason why a measurement has failed, and adds
// advice on how to change the test, as in:
//
//	the work ends before the deadline that this renewal gives. Let it take longer
//
// The user of a suite, such as simlock.Test, has written neither the space nor the workload, and so gets no advice.

var beyondCaps = fmt.Sprintf("the search measures %d distinct renewals, and delays some dozens of the replies before each",
	searchplan.MaxRenewals)

// whyNoMargin has each reason why work is not measured.
var whyNoMargin = map[searchplan.Reason]string{
	searchplan.OutOfTime:       "the search ran out of time",
	searchplan.BeyondSize:      "it is beyond the size of a short search (-rapid.checks lifts that)",
	searchplan.OutOfRuns:       "the measurement has spent its budget of runs",
	searchplan.Capped:          beyondCaps,
	searchplan.Missed:          "among its peers, the search could not show what a late reply does to the holder",
	searchplan.NoRivals:        "the space has only one client",
	searchplan.Shared:          "it may have several holders, so no deadline was checked",
	searchplan.DoneOnce:        "it is done only once, and stops within half of its lease if its holder is cut off",
	searchplan.NoOutage:        "the space rules out a partition that outlasts the lease",
	searchplan.NoPause:         "the space rules out the pause that would push the work to the end of the lease",
	searchplan.NoFaultFreeWork: "no client does it early in a run without faults",
	searchplan.NoRequest:       "the search saw no request with a reply before the work",
	searchplan.NoTrace:         "once the holder is cut off, no marked write and no p.Critical shows when it stops",
	searchplan.NoRivalGetsIn:   "no other client got in while the holder was cut off",
	searchplan.NothingExcludes: "another client gets in at once",
	searchplan.Varies:          "it differs from seed to seed, as if a wait, a TTL or the length of the work were random",
	searchplan.NoDeadline:      "the holder was not seen to stop at a deadline, however long it was held up",
	searchplan.Retries:         "the holder counts from the reply to a retry, for which its lease lasts no longer",
	searchplan.EndsEarly:       "the work ends before the deadline that this renewal gives",
	searchplan.OnSchedule:      "another client asks on a schedule, and no pause moved its request to the end of the lease",
	searchplan.NeverExpires:    "no other client got in, even after an hour, so the lock does not seem to expire",
	searchplan.Diverted:        "the other client took similar work that was free sooner, such as another slot of a semaphore",
	searchplan.NotByClient:     "only users do it, whose clocks are exact and who are never paused",
	searchplan.WaitsForUser:    "the search could not move a user's request to the end of the lease",
}

// adviceOnNoMargin says for some of those reasons how to change the test.
var adviceOnNoMargin = map[searchplan.Reason]string{
	searchplan.OutOfRuns:    "Let the code make fewer requests in the test, or give the space a shorter Length",
	searchplan.EndsEarly:    "Let it take longer",
	searchplan.OnSchedule:   "Test it with a schedule that is much shorter than the lease",
	searchplan.Diverted:     "Test this work by itself",
	searchplan.NotByClient:  "Let clients do the work",
	searchplan.WaitsForUser: "Use a LoadBalancer, and two users that ask alike",
}

// whyAndAdvice returns a reason, with its advice if it has one.
func whyAndAdvice(reason searchplan.Reason) string {
	advice := adviceOnNoMargin[reason]
	return whyNoMargin[reason] + prose.If(advice != "", ". "+advice)
}

func whyInSuite(reason searchplan.Reason) string {
	if reason == searchplan.NoTrace {
		return "once the holder is cut off, nothing shows when it stops"
	}
	return whyNoMargin[reason]
}

// WithoutAdvice returns the Reason of a grid.Margin as the user of a suite should read it. That type has only the text,
// which is therefore looked up whole.
func WithoutAdvice(text string) string {
	for reason := range whyNoMargin {
		if text == whyAndAdvice(reason) {
			return whyInSuite(reason)
		}
	}
	return text
}

// A marginExplainer fits those words to one test.
type marginExplainer struct {
	isInSuite bool

	// grantor says who may grant the lease instead of a store. It is "" if nobody may, or if the user should get no advice.
	grantor string

	promised map[string]bool // has the name pattern of each key that the code has passed to p.Promises
}

func newMarginExplainer(c *Coverage) marginExplainer {
	x := marginExplainer{isInSuite: c.IsInSuite, promised: c.Locks.Promised}
	switch {
	case c.IsInSuite || c.hasRunInSuite:
	case c.Peers.CallsPeers:
		x.grantor = "peers grant"
	case c.Peers.CallsFakes && !c.Peers.CallsStore:
		x.grantor = "a fake or a host grants"
	}
	return x
}

// explain says why a measurement has failed, as the user of this test should read it.
func (x marginExplainer) explain(e *searchplan.Entry) string {
	if x.isInSuite {
		return whyInSuite(e.Reason)
	}
	return x.withAdvice(e)
}

// withAdvice says why a measurement has failed, and what to do about that.
func (x marginExplainer) withAdvice(e *searchplan.Entry) string {
	text := whyAndAdvice(e.Reason)
	if x.grantor == "" || !wouldPromisesMeasure(e) {
		return text
	}
	if _, isPromised := x.promised[target.NamePattern(e.Name)]; isPromised {
		return text + prose.If(e.Reason != searchplan.NoFaultFreeWork,
			". To get the margin from p.Promises, state the holder's deadline with p.Holds")
	}
	return text + ". If " + x.grantor + " the lease, report each grant with p.Promises, which gives the exact margin: " +
		"see docs/peers.md"
}

// wouldPromisesMeasure reports whether an entry lacks its margin only because the search could not measure it from outside.
func wouldPromisesMeasure(e *searchplan.Entry) bool {
	switch e.Reason {
	case searchplan.OutOfTime, searchplan.BeyondSize, searchplan.NoRivals, searchplan.NoOutage, searchplan.NotByClient:
		return false // the test must change
	case searchplan.Shared, searchplan.DoneOnce, searchplan.NeverExpires:
		return false // the work has no margin
	}
	return e.State == searchplan.Skipped && !e.Reason.MayWorkLater() // that holder needs a deadline first
}
