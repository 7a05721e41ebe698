package margin

import (
	"cmp"

	"driftlock/clock"
	"driftlock/sim/internal/history"
)

// This file turns a negative margin into a run that fails. The holder's exit and the rival's entry come from different
// trials, many of which pause a machine, and a pause excuses an overlap. Take a holder that works until 10.05 s after a
// pause, and a rival that enters at 9.95 s. This file runs the two together: first without the pause, then with a late
// reply in its place, and only then with the pause. The report then shows both in their section for 100 ms.

// provokeOverlap runs a rival that begins at its earliest together with a holder that works until its latest. A pause
// excuses sections that overlap, so it tries without first. It reports whether a run has failed.
func (r *cutResult) provokeOverlap() bool {
	both := r.exit.trial
	natural := both.unpaused()
	natural.rival = r.entry.unpaused.rival
	trials := []trial{natural}
	if both.rival.pause.For > 0 {
		trials = append(trials, r.lateRivals(natural, r.entry.rivalEnters+r.precision())...)
	}
	trials = append(trials, r.punctualRivals(natural)...)
	lease := r.lease()
	if r.exit.byLateReplies > lease { // the holder may begin only when the rival is done
		trials = append(trials, natural.withDelaysUpTo(lease*3/4))
	}
	if delayed, ok := both.delayedInstead(); ok {
		delayed.rival = natural.rival
		trials = append(trials, delayed)
	}
	if both.pause() != nil || both.rival.pause.For > 0 {
		trials = append(trials, both)
	}
	return r.runOverlaps(trials)
}

// isExcusedByRivalsPause reports whether the overlap would fail the test if only the rival didn't have to be paused for it.
func (r *cutResult) isExcusedByRivalsPause() bool {
	return r.work.unfenced && r.entry.rival.pause.For > 0 && r.exit.pause() == nil
}

// runOverlaps runs trials in which holder and rival should work at once, and reports whether one has failed by that.
func (r *cutResult) runOverlaps(trials []trial) (failed bool) {
	for _, t := range trials {
		run := r.try(r.scenario(t))
		r.show(func(o Observer) { o.seeOverlap(t, run) })
		_, until := r.outage(t)

		// A run may also fail by chance when a later lease expires.
		failsAtExpiry := run != nil && run.Failed() && (run.Violation == nil || clock.Duration(run.At()) < until)
		failed = failed || failsAtExpiry || run != nil && run.IsAccepted()
		r.hasAcceptedOverlap = r.hasAcceptedOverlap || run != nil && run.IsAccepted()
		if !failsAtExpiry {
			continue
		}
		overlapIn := func(h *history.History) clock.Duration {
			o := r.work.timesIn(h, r.holder, r.workBegins, until)
			return o.holderExits() - o.rivalEnters
		}
		// Shrinking keeps the overlap as long, so the report shows how much margin is missing.
		if by := overlapIn(run.History); by > r.overlap {
			r.overlap = by
			r.testbed.Prefer(func(h *history.History) bool { return overlapIn(h) >= by-min(by/50, 4*r.precision()) })
		}
	}
	return failed
}

// seekOverlap is a measurement of a cut point with a margin that is known, and negative without any delay. It needs no
// bisection.
func (m *measurement) seekOverlap(b *baseline, a cutPoint, known estimate) estimate {
	scale := cmp.Or(m.guesses.scale, b.sc.Lock.TTL)
	r := &cutResult{trialRunner: &trialRunner{env: m.env, baseline: b, cutPoint: a, scale: scale}}
	natural := trial{rival: unmovedRivals}
	trials := r.lateRivals(natural, r.cut()+known.margin.Lease+r.precision())
	known.excused = !r.runOverlaps(append([]trial{natural}, trials...))
	return known
}
