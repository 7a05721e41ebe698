package margin

import (
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/coverage/searchplan"
)

// This file measures the margin of a lease at one cut point. The holder is the client that has the lease, and a rival is
// another client that wants it. A cut point is the reply to one of the holder's requests. From that moment on, each run of
// the measurement cuts the holder off from the network, so that its lease runs out.
//
// Take a holder that sets a key for 10 s at time 0, trusts it for 9 s, and works for 2 s. Its clock is 0.5 % slow, and the
// server's is 0.5 % fast. The cut point is the reply to its SET:
//
//	2.010 s   the holder stops, if nothing delays it
//	9.045 s   the holder's exit: however long it is paused, it never works after this
//	9.950 s   the rival's entry: the key expires, and the earliest rival begins its work
//
// The margin is the entry minus the exit, here 905 ms. A holder that trusted the key for all 10 s would exit at 10.050 s,
// for a margin of -100 ms. That holder is then run together with the rival, so that the two overlap and the test fails.
//
// The search for the entry and the exit is kept in a cutResult. Its outcome is an estimate, which has either the margin
// that this cut point and seed have shown, or the reason why they have shown none.

// A cutPointJob has all that the measurement of one cut point needs.
type cutPointJob struct {
	env      *env      // the settings of the test, and the means to run its code
	baseline *baseline // the run without faults in which the cut point was found
	at       cutPoint
	seed     uint64 // of the baseline

	// The other fields come from the cut points that have been measured so far.

	earlier    *cutResult   // the last cut point of this baseline that has a margin, or nil
	otherSeeds []estimate   // the earlier estimates for the same request
	guesses    leaseGuesses // where the searches begin. The job updates the guesses for the next cut point

	// leastGap is the smallest margin after any request. leastWithNoPause leaves out the margins that are negative only if
	// the holder is paused. Both are the constant never until there is such a margin.
	leastGap, leastWithNoPause clock.Duration

	isTrustedTooLong bool // another seed has shown that the holder trusts its lease for longer than the lease lasts
}

// measure returns the estimate of the cut point. If the estimate has a margin, measure also returns the search behind it.
func (j *cutPointJob) measure() (estimate, *cutResult) {
	blank := newEstimate(j.baseline, j.at, j.seed)

	// Most requests, such as reads, leave the entry and the exit where the earlier cut point had them. A few runs show it.
	if j.earlier != nil && j.earlier.changesNothing(j.at) {
		return blank.asIdle(), nil
	}

	result, reason := j.findEntry()
	if reason != searchplan.OK {
		return blank.skipped(reason), nil
	}
	partial := blank.withEntry(result)

	if reused, ok := j.reuseExit(partial, result); ok {
		return reused, result
	}
	result.findExit()
	j.guesses = result.guesses()
	measured := partial.withExit(result)

	// A query of the work can move the exit without renewing the lease. Such a query needs no estimate of its own.
	if j.earlier != nil && !j.isNews(measured, result.smallDelay()) && result.leavesLeaseAlone() {
		return blank.asIdle(), nil
	}

	if measured.isNegative() {
		measured.excused = j.tryOverlap(measured, result)
	}
	return measured, result
}

// findEntry finds the rival's entry, with a holder that is cut off but not delayed. The reason is OK if a margin can be
// measured against that entry.
func (j *cutPointJob) findEntry() (*cutResult, searchplan.Reason) {
	finder := leaseFinder{env: j.env, seed: j.seed, guesses: j.guesses, isTrustedTooLong: j.isTrustedTooLong}
	result, reason := finder.findLease(j.baseline, j.at)
	if reason == searchplan.NoRivalGetsIn {
		return result, result.whyNoRivalGetsIn()
	}
	if reason != searchplan.OK {
		return result, reason
	}
	result.reportLongLease()
	if result.holderNeverStops() {
		return result, searchplan.NoDeadline
	}
	result.stopsAt = result.entry.holderExits() // until findExit delays the holder
	return result, searchplan.OK
}

// reuseExit saves the search for the exit, if another seed has shown that no delay makes the same holder work later. It
// refuses to reuse a negative margin, because the run with the overlap needs the delays that the search finds in this seed.
func (j *cutPointJob) reuseExit(partial estimate, result *cutResult) (reused estimate, ok bool) {
	for _, other := range j.otherSeeds {
		if other.hasHolderOf(partial) {
			reused = partial.withExitOf(other, result)
			return reused, !reused.isNegative()
		}
	}
	return estimate{}, false
}

// isNews reports whether an estimate is worth keeping even if its request renews nothing. It is if it confirms the margin
// of another seed, or if its margin is the smallest so far by at least the tolerance.
func (j *cutPointJob) isNews(measured estimate, tolerance clock.Duration) bool {
	least := j.leastGap
	if measured.isNegative() && measured.margin.NeedsPause == 0 {
		// A margin of -3 s can pass the test if only a paused holder gets that far. It must not hide a margin of -2 s that
		// needs no pause, and so fails the test.
		least = j.leastWithNoPause
	}
	return measured.margin.Is <= least-tolerance || slices.ContainsFunc(j.otherSeeds, measured.confirms)
}

// tryOverlap tries to turn a negative margin into a run that fails. It reports whether a further seed should show that
// overlap instead, because this seed needs a fault that the report shouldn't blame.
func (j *cutPointJob) tryOverlap(measured estimate, result *cutResult) (needsOtherSeed bool) {
	// A grantor is a peer that has voted for the holder. This seed may have restarted one to let the rival in.
	if measured.mayDoWithoutGrantorFault(j.otherSeeds) {
		return true
	}
	if j.env.OnlyMargin { // the caller wants the figure, and no failing run
		return false
	}
	if hasFailed := result.provokeOverlap(); hasFailed {
		return false
	}
	// The test tolerates an overlap after a pause. In another seed, the rival may ask at the right moment without one.
	return result.isExcusedByRivalsPause()
}
