package margin

import (
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/scenario"
)

// This file finds out when a rival can take over a lease, without knowing how long that lease is. The holder is the client
// that has the lease, and a rival is any other client. A trial is a run that cuts the holder off from the network after one
// of its requests, which is the cut point.
//
// Each trial has a scale, which is a guess of the lease's length. The search trusts what happens until the horizon, which
// is two scales after the cut, and the outage lasts somewhat longer. Take code that sets a rate limit's key for 1 s, and
// keeps a lease of 30 s in a table:
//
//	scale   the rival
//	1 s     never gets in
//	4 s     never gets in
//	16 s    gets in at 30 s, so all further trials have this scale
//
// scales.go chooses the scales, and rival.go bisects for the rival's entry at one of them.

// A leaseFinder tries longer and longer outages at one cut point.
type leaseFinder struct {
	*env // the settings of the test, and the means to run its code

	seed    uint64
	guesses leaseGuesses

	// isTrustedTooLong says that a seed without delays of the rival has already shown a negative margin after the grant.
	isTrustedTooLong bool
}

// The leaseGuesses are what the last cut point has shown, so that the bisections at the next one begin there. Zero is no
// guess.
type leaseGuesses struct {
	scale    clock.Duration
	lease    clock.Duration // from the cut to the rival's entry
	deadline clock.Duration // from the cut to the end of the longest pause after which the holder works
}

// guesses returns what a finished cut point suggests for the next one.
func (r *cutResult) guesses() leaseGuesses {
	return leaseGuesses{scale: r.scale, lease: r.lease(), deadline: r.deadline}
}

// findLease looks for the earliest rival at larger and larger scales, until one is large enough for the lease.
func (l leaseFinder) findLease(b *baseline, a cutPoint) (r *cutResult, why searchplan.Reason) {
	scales := l.scalesToMeasure(b.sc.Lock.TTL)
	for _, scale := range scales {
		if scale < min(l.guesses.scale, slices.Max(scales)) {
			continue
		}
		r, why = l.tryEachRival(&trialRunner{env: l.env, baseline: b, cutPoint: a, scale: scale, deadline: l.guesses.deadline})
		if !l.needsLargerScale(r, why) || !l.mayRun() {
			break
		}
	}

	// A very long-lived key is more likely a cache entry. Its TTL is tried only if the holder has never stopped working.
	for _, scale := range l.unscaledTTLs(r.scale) {
		if why == searchplan.NoRivalGetsIn && r.entry.isStillInside && r.canAfford(scale) {
			r, why = l.tryEachRival(&trialRunner{env: l.env, baseline: b, cutPoint: a, scale: scale})
		}
	}
	return r, why
}

// needsLargerScale reports whether the lease may be too long for the scale that was just tried.
func (l leaseFinder) needsLargerScale(r *cutResult, why searchplan.Reason) bool {
	switch why {
	case searchplan.NoRivalGetsIn:
		return true
	case searchplan.OK: // a rival has got in
		holderStopsLate := r.entry.holderExits() > r.horizon() && !r.entry.isStillInside
		return r.entry.rivalEnters > r.horizon() || holderStopsLate
	case searchplan.NoTrace: // the holder did no work during the outage, but under a longer lease it may begin later
		longestLease := max(slices.Max(l.knownTTLs(r.sc.Lock.TTL)), usualLease)
		return r.scale < longestLease && !l.settings.HasTTL // a TTL that the test has set needs no guessing
	}
	return false
}

// reportLongLease tells the rest of the search about a lease that none of its outages outlasts, so that it can plan a
// longer outage. A test that names the keys of its locks has no unknown lease.
func (r *cutResult) reportLongLease() {
	if lease := r.lease(); r.entry.isAtExpiry && len(r.Options.LockKeys) == 0 && !r.testbed.AimsOutageOf(lease) {
		r.testbed.FoundLease(lease)
	}
}

// canAfford reports whether trials of a longer scale would be of a usual size, even if the code is as active all the time.
func (e *trialRunner) canAfford(scale clock.Duration) bool {
	const mostEvents = 200_000 // about a second for each trial; more would find longer leases of busy code
	return e.lastRun != nil && clock.Duration(e.lastRun.History.Len())*(scale/e.scale) <= mostEvents
}

// tryEachRival finds the earliest rival at one scale. One client is usually enough as the rival. The others get their turn
// if that one doesn't get in, or if the clients run different code, which HasRoles says.
func (l leaseFinder) tryEachRival(e *trialRunner) (*cutResult, searchplan.Reason) {
	best := &cutResult{trialRunner: e}
	why := best.findRival(l.guesses.lease)
	for n := 1; n < len(e.lateStarters) && !e.isOnRequest() && (why == searchplan.NoRivalGetsIn || l.HasRoles); n++ {
		e = new(*e)
		e.baseline = e.withNextRival()
		other := &cutResult{trialRunner: e}
		getsIn := other.findRival(l.guesses.lease) == searchplan.OK
		isEarlier := other.entry.rivalEnters < best.entry.rivalEnters-e.smallDelay()
		if getsIn && (why != searchplan.OK || isEarlier) {
			best, why = other, searchplan.OK
		}
	}
	if why != searchplan.OK {
		return best, why
	}

	// The rival may get in earlier still if its requests are late, or if it needn't wait for a timer before its work.
	undelayed, rivals := best.entry.unpaused, rivalSearch{best.trialRunner}
	if delaysRivals(l.seed) {
		rivals.delayRival(&best.entry, l.isTrustedTooLong)
	}
	if !best.entry.isPrompt {
		rivals.skipRivalsWait(&best.entry, undelayed)
	}
	return best, why
}

// findRival cuts the holder off, and finds the earliest rival. Lease is a guess, or 0.
func (r *cutResult) findRival(lease clock.Duration) searchplan.Reason {
	undelayed := r.runTrial("see how long the holder works when it is cut off", trial{rival: unmovedRivals})
	switch {
	case !undelayed.ran:
		return searchplan.NoOutage
	case undelayed.holderExits() == 0:
		return searchplan.NoTrace
	}
	r.noteSectionCall()
	r.isDiverted = r.divertsRival(undelayed)
	guesses := []clock.Duration{lease}
	if fast := r.sc.Clients[r.rivals[0]].Clock.Rate; lease == 0 {
		guesses[0] = clock.Duration(fast.Reached(int64(r.scale)))
	}
	r.entry = rivalSearch{r.trialRunner}.findEarliestEntry(undelayed, guesses)
	switch {
	case r.entry.rivalEnters == never:
		return searchplan.NoRivalGetsIn
	case r.isAtOnce(r.entry.rivalEnters) && r.entry.grantorFault.Kind == "" && r.testbed.Status() == target.Searching:
		return searchplan.NothingExcludes
	}
	return searchplan.OK
}

// noteSectionCall remembers the first call of the last run with which the holder enters its section after the cut point.
func (e *trialRunner) noteSectionCall() {
	call := history.Call{Client: e.holder, Name: scenario.CallSection, Key: e.work.Name, At: int64(e.lastAnswered)}
	if n := e.lastRun.Find(&target.Target{Call: call}); n >= 0 {
		e.entered = new(e.lastRun.Target(n))
	}
}

// whyNoRivalGetsIn returns a more exact reason than NoRivalGetsIn, if there is one. That may take another trial.
func (r *cutResult) whyNoRivalGetsIn() searchplan.Reason {
	if r.followsUser {
		return searchplan.WaitsForUser
	}
	neverExpires := r.neverExpires()
	if neverExpires {
		return searchplan.NeverExpires
	}
	isDoneOnce := r.isDoneOnce()
	if isDoneOnce {
		return searchplan.DoneOnce
	}
	return searchplan.NoRivalGetsIn
}
