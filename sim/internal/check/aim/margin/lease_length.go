package margin

import (
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/check/searchplan"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/run/history"
	"driftlock/sim/scenario"
)

// This file finds the earliest rival without knowing how long the lease is. A trial cuts the holder off for a few times
// its scale, which is a guess of that length. Take code that sets a rate limit's key for 1 s, and keeps a lease of 30 s
// in a table:
//
//	scale   the rival
//	1 s     never gets in
//	4 s     never gets in
//	16 s    gets in at 30 s, so all further trials have this scale
//
// scales.go chooses the scales, and rival.go bisects for the rival's entry at one of them.

// A leaseFinder tries longer and longer outages at one cut point.
type leaseFinder struct {
	*env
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

// findLease is tryEachRival with longer and longer outages, until one outlasts the lease. A long-lived key may be a
// cache entry, so its TTL is tried only if the holder still works at the end of all others.
func (l leaseFinder) findLease(b *baseline, a cutPoint) (r *cutResult, why searchplan.Reason) {
	scales := l.scalesToMeasure(b.sc.Lock.TTL)
	for _, scale := range scales {
		if scale < min(l.guesses.scale, slices.Max(scales)) {
			continue
		}
		r, why = l.tryEachRival(&trialRunner{env: l.env, baseline: b, cutPoint: a, scale: scale, deadline: l.guesses.deadline})
		stopsLate := r.entry.holderExits() > r.horizon() && !r.entry.isStillInside
		outlasts := why == searchplan.OK && (r.entry.rivalEnters > r.horizon() || stopsLate)
		mayHaveLongerLease := scale < max(slices.Max(l.knownTTLs(b.sc.Lock.TTL)), usualLease) && !l.settings.HasTTL
		mayWorkLater := why == searchplan.NoTrace && mayHaveLongerLease
		if why != searchplan.NoRivalGetsIn && !outlasts && !mayWorkLater || !l.mayRun() {
			break
		}
	}
	for _, scale := range l.unscaledTTLs(r.scale) {
		if why == searchplan.NoRivalGetsIn && r.entry.isStillInside && r.canAfford(scale) {
			r, why = l.tryEachRival(&trialRunner{env: l.env, baseline: b, cutPoint: a, scale: scale})
		}
	}
	return r, why
}

// canAfford reports whether trials of a longer scale would be of a usual size, even if the code is as active all the time.
func (e *trialRunner) canAfford(scale clock.Duration) bool {
	const mostEvents = 200_000 // about a second for each trial; more would find longer leases of busy code
	return e.lastRun != nil && clock.Duration(e.lastRun.History.Len())*(scale/e.scale) <= mostEvents
}

// tryEachRival is findRival, with each client as the first rival if they have different roles or the first does not
// get in.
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
