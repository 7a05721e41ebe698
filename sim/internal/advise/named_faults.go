package advise

// This file replaces faults of the network with faults that are aimed at a call. A random scenario may fail with this
// cause:
//
//	Cause: some messages were up to 20.5s late
//
// That doesn't say which message matters. So the run is repeated on a quiet network, with a fault at just one of the calls
// that were disturbed. If it still fails, the cause names that call, such as a script whose request arrived late, and its
// line. Such a fault also keeps hitting the right call when the code is edited to make another request before.

import (
	"context"

	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/outcome/timeline"
	"driftlock/sim/internal/search"
	"driftlock/sim/internal/shrink"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

// mostAttempts is how often a fault follows one call: go-redis retries three times.
const mostAttempts = 4

// A faultNamer looks for aimed faults that give the same failure as the faults of a network.
type faultNamer struct {
	failure *outcome.Outcome
	space   space.Space // which the new scenario must not leave

	judge     judge.Judge // of the test
	try       outcome.Try
	shrinksTo outcome.Sameness // reports whether another run has the same failure
}

// named returns a run with the same failure in which a fault at a call stands for one of the network, or nil.
func (f faultNamer) named(ctx context.Context) *outcome.Outcome {
	if ctx.Err() != nil || f.judge.IsInterrupted() { // the suspects come from the timeline, which is slow in a long run
		return nil
	}
	original := &f.failure.Scenario.Network

	// 1. Do without the messages that are late or lost by chance.
	quiet := f.failure.Scenario.Clone()
	quiet.Network.Request = network.Path{Delay: original.Request.Delay}
	quiet.Network.Reply = network.Path{Delay: original.Reply.Delay}
	quiet.Network.Rules = nil
	if named := f.withSuspects(ctx, quiet, disturbedCalls(f.failure, byChance(original)), mostAttempts); named != nil {
		return named
	}

	// 2. Do without the partitions too.
	if len(original.Cuts) == 0 || !f.judge.HasWorkload() {
		return nil
	}
	quiet.Network.Cuts = nil
	attempts := 1 // a partition is easier to read than a fault at each retry
	if f.failure.Notes.Inputs != nil {
		attempts = mostAttempts // but it has a fixed time, so shrinking could remove no action before it
	}
	return f.withSuspects(ctx, quiet, disturbedCalls(f.failure, byCuts(original.Cuts)), attempts)
}

// withSuspects adds suspect faults to a quiet scenario, and returns the first run with the same failure, or nil.
func (f faultNamer) withSuspects(
	ctx context.Context, quiet scenario.Scenario, suspects []scenario.Aimed, attempts int,
) *outcome.Outcome {
	if len(suspects) == 0 || ctx.Err() != nil || !space.Contains(f.space, quiet, f.failure.Scenario) {
		return nil
	}
	undisturbed := f.try(quiet)
	for _, suspect := range suspects {
		if named := f.withOne(ctx, undisturbed, suspect, attempts); named != nil {
			return named
		}
	}
	return f.withSeveral(ctx, undisturbed, suspects)
}

// withOne adds one fault to a run. If the code retries the call, it adds the fault to the retry too, up to so many
// attempts.
func (f faultNamer) withOne(
	ctx context.Context, run *outcome.Outcome, suspect scenario.Aimed, attempts int,
) *outcome.Outcome {
	for range attempts {
		run = f.rerunWith(ctx, run, suspect)
		if run == nil || f.hasSameFailure(run) {
			return run
		}
		if retry, ok := retryOfFaultedCall(run); ok {
			suspect = retry.Aim(suspect.Kind, suspect.For)
		}
	}
	return nil
}

// withSeveral adds one fault after another until the run fails. Shrinking later removes those that the failure doesn't
// need.
func (f faultNamer) withSeveral(ctx context.Context, run *outcome.Outcome, suspects []scenario.Aimed) *outcome.Outcome {
	for _, suspect := range suspects {
		switch next := f.rerunWith(ctx, run, suspect); {
		case next == nil:
		case f.hasSameFailure(next):
			return next
		case !next.Failed():
			run = next
		}
	}
	return nil
}

// rerunWith repeats a passing run with one more fault. It returns nil if that fault fits no call, or would make the
// scenario harder than that of the failure.
func (f faultNamer) rerunWith(ctx context.Context, passed *outcome.Outcome, a scenario.Aimed) *outcome.Outcome {
	if passed.Failed() || ctx.Err() != nil {
		return nil
	}
	variants := search.Retargeted(f.judge, f.space, passed, a)
	if len(variants) == 0 || shrink.IsHarder(variants[0], f.failure.Scenario) {
		return nil
	}
	return f.try(variants[0])
}

// hasSameFailure reports whether another run can replace the failure in a report.
func (f faultNamer) hasSameFailure(other *outcome.Outcome) bool {
	return f.shrinksTo(f.failure, other) && !other.HasMismatchedTTL()
}

// retryOfFaultedCall returns the call that repeats the last one which an aimed fault has hit, in a run that has passed.
func retryOfFaultedCall(o *outcome.Outcome) (_ target.Target, ok bool) {
	if o.Failed() {
		return target.Target{}, false
	}
	h, requests := o.History, o.Timeline()
	var faulted *timeline.Request
	retry := -1
	for n := range h.Calls {
		switch r := requests.Request(&h.Calls[n]); {
		case r == nil:
		case r.Injected:
			faulted, retry = r, -1
		case faulted != nil && retry < 0 && r.Client == faulted.Client && event.Brief(r.Call) == event.Brief(faulted.Call):
			retry = n
		}
	}
	if retry < 0 {
		return target.Target{}, false
	}
	return target.New(o.Scenario, h, retry), true
}
