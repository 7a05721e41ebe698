package margin

import (
	"cmp"
	"slices"

	"driftlock/clock"
)

// This file decides which work is brief, and so needs no deadline. Take 100 ms of work under a key of 30 s, which is the usual
// way to use a lock. It overlaps with a rival only if its holder is paused for almost 30 s, and a deadline would not stop a
// pause that comes after the last check either.
//
// Work is brief if it follows its grant, and ends by itself within half of its lease when its holder is cut off. Late replies
// do not count towards that half, because go-redis waits for 5 s, which is half of a usual TTL. But if late replies are enough
// for an overlap, the work needs a deadline.

// requiresDeadline reports whether the test wants a deadline of brief work too.
func (v *env) requiresDeadline() bool {
	return v.OnlyMargin || v.Options.MinMargin != nil || v.Options.Correctness
}

// pauseForOverlap returns searchplan.Margin.NeedsPause for an estimate with a margin.
func (r *cutResult) pauseForOverlap(f *estimate) clock.Duration {
	pause := f.margin.Is + r.exit.totalDelay(holderDelay.isPause)
	if pause <= 0 || f.rivalWaits || !r.isBrief(r.lease()-f.margin.RivalWait) {
		return 0
	}
	return pause
}

// isDoneOnce reports whether work that no rival takes over is brief. No rival shows how long its lease is, so that is the TTL of
// the holder's last key, or else the TTL that the test has set.
func (r *cutResult) isDoneOnce() bool {
	lease := r.ttlAt(r.lastAnswered)
	if lease == 0 && r.settings.HasTTL {
		lease = r.sc.Lock.TTL
	}
	hasExpired := r.cut()+lease < r.horizon() // or else it is the lease that has kept the rival out
	return hasExpired && r.isBrief(lease)
}

// isBrief reports whether the work is brief under a lease, as far as a holder without delays shows. That may take a trial.
func (r *cutResult) isBrief(lease clock.Duration) bool {
	undelayed := r.entry.trialResult
	endsEarly := !undelayed.isStillInside && 2*(undelayed.holderExits()-r.cut()) < lease
	return !r.requiresDeadline() && endsEarly && r.followsGrant(undelayed)
}

// followsGrant reports whether the work begins a fixed time after the cut point. Work on a ticker of its own does not. It may
// begin early in the lease that was measured, and at the very end of one whose last renewal has failed.
func (r *cutResult) followsGrant(undelayed trialResult) bool {
	begins := func(s trialResult) clock.Duration { return cmp.Or(s.enteredAt, s.lastWrite) }
	if begins(undelayed)-r.cut() <= r.grantTime() {
		return true
	}
	delayed := trial{rival: unmovedRivals}.with(r.lateReply(r.groups()[0]), r.smallDelay())
	late := r.runTrial("see whether a late reply moves the work", delayed)
	return begins(late) >= begins(undelayed)+r.smallDelay()/2
}

// isBrief reports whether the work was brief in each seed, and after each cut point, that has shown a margin.
func (t *requestEstimates) isBrief() bool {
	return !slices.ContainsFunc(t.estimates, func(f estimate) bool { return f.margin != nil && f.margin.NeedsPause == 0 })
}
