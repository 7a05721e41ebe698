package peerlease

// This file finds out how much earlier a holder must stop, once a run has shown that it outlasts a promise.
//
// The failing run doesn't tell. Shrinking has left it only as much drift as the failure needs, so its gap may be 31.7ms
// where the worst clocks of the space give 80.1ms. Even the larger figure is too small in two cases, which further runs
// detect:
//
//   - The holder counts its lease from the reply. The gap then grows with each delay of the reply.
//   - The promises differ in length, as when a voter counts ticks. Another promise may then leave a larger gap.

import (
	"cmp"
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/scenario"
)

// A Gap is the time by which a holder stops too late with the worst clocks of a space.
type Gap struct {
	Size clock.Duration

	// A run has shown that a late reply leaves the gap as it is, or widens it. Both are false if no run could tell.
	CountsFromRequest, CountsFromReply bool

	// OtherLength is the length of some promise that differs from the outlasted one, or 0 if no run had one.
	OtherLength clock.Duration
}

// WorstGap repeats a failed run with the worst clocks of the space. Last is the promise that the lease has outlasted. The
// result is zero if the space has no such run, or if the holder doesn't get its lease in that run.
func WorstGap(sp space.Space, failed *outcome.Outcome, lease *invariants.Lease, last *invariants.Promise, try outcome.Try) Gap {
	run := *failed
	run.Scenario.Lock = space.WorstLock(sp, run.Scenario.Lock)
	outlasted := promise{
		run:    &run,
		key:    lease.Key,
		holder: slices.IndexFunc(run.Scenario.Clients, func(c scenario.Client) bool { return c.Name == lease.Client }),
		length: clock.Duration(last.Length),
		at:     clock.Duration(last.Renewed + 1),
	}
	gapOf := func(x experiment) (clock.Duration, bool) {
		x.serverSteps, x.needsClocks = true, true
		sc, ok := x.scenario(sp)
		if !ok {
			return 0, false
		}
		end, ok := x.tightestEnd(try(sc))

		// The promise began only when the request arrived. A faster request would not give the holder that reserve.
		latency := sc.Network.Request.Delay
		return min(x.at-x.askedAt(), max(latency.Min, latency.Max)) - end.margin(), ok
	}
	size, ok := gapOf(experiment{promise: outlasted})
	if !ok {
		return Gap{}
	}
	gap := Gap{Size: size, OtherLength: outlasted.otherLengthIn(failed)}

	// The delay is too short for a timeout. A holder in a blackout would not notice less than the blackout.
	delay := outlasted.length / 1000
	blackout := space.LeaseClocksIn(sp, &run.Scenario).Stop
	if late, ok := gapOf(experiment{promise: outlasted, extra: lateReplies, replyDelay: blackout + delay}); ok {
		gap.CountsFromReply = late > size+delay/2
		gap.CountsFromRequest = size-delay/2 <= late && !gap.CountsFromReply
	}

	// A renewal may need more than the grant. For example, a voter may hold it back, and the holder counts that time too.
	if sc, ok := outlasted.driftingThroughout(sp); ok {
		drifting := try(sc)
		gap.OtherLength = cmp.Or(gap.OtherLength, outlasted.otherLengthIn(drifting))
		for _, p := range firstPromises(drifting, outlasted.key) {
			if size, ok := gapOf(experiment{promise: p}); ok {
				gap.Size = max(gap.Size, size)
			}
		}
	}
	return gap
}

// driftingThroughout returns the promise's scenario with the worst drift from its start, and with no other fault. The ticks
// of a voter then shift against the requests of the holder, even if they have lined up in the failing run.
func (p promise) driftingThroughout(sp space.Space) (scenario.Scenario, bool) {
	sc := p.run.Scenario.Clone()
	sc.Faults, sc.Aimed, sc.Network.Cuts = nil, nil, nil
	clocks := space.LeaseClocksIn(sp, &sc)
	clocks.Stop = 0
	sc = space.WithLeaseClocks(sp, sc, clocks, p.holderName(), 0, 0, sc.Until)
	return sc, sc.Check() == nil
}

// otherLengthIn returns the length of a promise for the same key that is longer or shorter, or 0 if a run has none.
func (p promise) otherLengthIn(run *outcome.Outcome) clock.Duration {
	if run.History == nil {
		return 0
	}
	for key, length := range invariants.PromiseLengths(run.History) {
		if key == p.key && max(length-p.length, p.length-length) > invariants.SameLength {
			return length
		}
	}
	return 0
}
