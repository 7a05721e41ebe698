package peerlease

import (
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/scenario"
)

// A Config is all that [Measure] needs from the search that calls it.
type Config struct {
	Space space.Space

	// Baseline returns a fault-free scenario with so many machines, or as near to that number as the space allows.
	Baseline func(machines int64, seed uint64) scenario.Scenario

	// Run runs a scenario, and reports any failure to the search. It returns nil if it has made no run.
	Run func(scenario.Scenario) *outcome.Outcome

	// Stopped reports whether the search has ended, because it has found a failure or run out of time.
	Stopped func() bool

	OnlyMargin     bool // skip the experiments that only look for bugs, and give no margin
	FullSimulation bool // package time follows the drifting clocks
}

// maxPromises is how many promises of each baseline run are tried: the grant, and the first two renewals.
const maxPromises = 3

// Measure finds the smallest drift margin of the lease that the entry names, and stores it in the entry. If there is no
// margin to store, the result says why.
func Measure(c Config, entry *searchplan.Entry) searchplan.Reason {
	m := measurement{Config: c, entry: entry}

	// 1. Isolate the holder after each of its first promises. The size of a majority matters, so do that both with the
	// fewest machines and with the most.
	var grants []promise // the first promise of each baseline run
	for i, machines := range []int64{2, scenario.MaxMachines} {
		baseline := c.Run(c.Baseline(machines, uint64(i+1)))
		if baseline == nil {
			return searchplan.OutOfTime
		}
		promises := firstPromises(baseline, entry.Name)
		for _, p := range promises {
			if !m.tryPromise(p) {
				return searchplan.OutOfTime
			}
		}
		if len(promises) > 0 {
			grants = append(grants, promises[0])
		}
	}
	if len(grants) == 0 {
		return searchplan.NoFaultFreeWork
	}

	// 2. A holder that never looks at its clock has no margin, because a pause can use up any amount of time.
	if slices.ContainsFunc(grants, m.worksAfterPause) {
		entry.Margin = nil
		return searchplan.NoDeadline
	}
	if entry.Margin == nil {
		return searchplan.NoOutage
	}

	// 3. Say how much of the drift the margin has not accounted for.
	m.noteIgnoredDrift()
	entry.State = searchplan.Measured
	return searchplan.OK
}

// firstPromises returns the first few promises for a lease. Names that differ only in a number, such as "shard-1" and
// "shard-2", count as the same lease.
func firstPromises(run *outcome.Outcome, name string) []promise {
	promises := slices.DeleteFunc(promisesIn(run), func(p promise) bool {
		return target.NamePattern(p.key) != target.NamePattern(name)
	})
	return promises[:min(len(promises), maxPromises)]
}

// A measurement is one call of Measure.
type measurement struct {
	Config
	entry    *searchplan.Entry // its Margin is the smallest so far, or nil
	tightest promise           // the promise that has given that margin
}

// tryPromise makes all experiments on one promise. It reports false if the search has stopped before the last.
func (m *measurement) tryPromise(p promise) bool {
	if !m.try(experiment{promise: p}) {
		return false
	}
	if !m.try(experiment{promise: p, extra: lateReplies, replyDelay: p.length / 4}) {
		return false
	}
	// A holder that counts from the reply fails as soon as the reply is later than its margin. The long delay above may
	// only have made it give up, so also try the shortest delay that would break it.
	if least := m.entry.Margin; least != nil && least.Is >= 0 {
		if !m.try(experiment{promise: p, extra: lateReplies, replyDelay: least.Is + p.length/1000}) {
			return false
		}
	}
	if m.OnlyMargin {
		return true
	}
	return m.try(experiment{promise: p, extra: voterRestarts}) && m.try(experiment{promise: p, extra: clockSteps})
}

// try makes one experiment, and keeps its margin if that is the smallest so far. It reports false if the search has stopped.
func (m *measurement) try(x experiment) bool {
	if m.Stopped() {
		return false
	}
	run := m.run(x)
	if x.extra == voterRestarts || x.extra == clockSteps {
		return true // no drift allowance could cover these faults, so they are no part of the margin
	}
	end, ok := x.tightestEnd(run)
	if !ok {
		return true
	}
	if least := m.entry.Margin; least == nil || end.margin() < least.Is {
		m.tightest = x.promise
		m.entry.Margin = &searchplan.Margin{
			Is:         end.margin(),
			Lease:      x.length,
			In:         run.Scenario,
			Holder:     x.holder,
			Work:       m.entry.Name,
			Unfenced:   true,
			IsPromised: true,
		}
	}
	return true
}

// run returns the run of an experiment, or nil if the space rules it out.
func (m *measurement) run(x experiment) *outcome.Outcome {
	sc, ok := x.scenario(m.Space)
	if !ok {
		return nil
	}
	return m.Run(sc)
}

// worksAfterPause pauses the holder for a whole lease, just as it reads its grant. It reports whether the holder then still
// begins long work. The run itself passes, because the pause excuses an overlap.
func (m *measurement) worksAfterPause(grant promise) bool {
	requests := grant.voteRequests()
	sc, ok := experiment{promise: grant}.scenario(m.Space)
	if !ok || len(requests) == 0 {
		return false
	}
	editor := target.NewEditor(m.Space)
	firstRequest := &requests[len(requests)-1]
	sc, ok = editor.WithAimed(sc, firstRequest, fault.PauseAfterReply, grant.length)
	if !ok {
		return false
	}
	run := m.Run(sc)
	if run == nil {
		return false
	}

	// Between these two instants the promise has expired, and the partition keeps the holder from getting another.
	expires := grant.at - 1 + grant.length
	heals := grant.at + 2*grant.length
	for _, lease := range invariants.PromisedLeases(&run.Verdict) {
		begins := clock.Duration(lease.Granted)
		isUnbacked := expires <= begins && begins < heals
		if isUnbacked && grant.isAbout(lease) && !IsBrief(run, lease) {
			return true
		}
	}
	return false
}

// noteIgnoredDrift finds out whether the code measures the lease with package time. That doesn't drift in basic simulation,
// so the margin would look larger than it is in production. The test is to repeat the tightest experiment with exact
// clocks: a side whose lease ends at the same instant as before has ignored the drift.
func (m *measurement) noteIgnoredDrift() {
	p := m.tightest
	clocks := space.LeaseClocksIn(m.Space, &p.run.Scenario)
	if m.FullSimulation || clocks.Drift == 0 {
		return
	}
	drifting, hasDrifting := p.tightestEnd(m.run(experiment{promise: p}))
	exact, hasExact := p.tightestEnd(m.run(experiment{promise: p, exactClocks: true}))
	if !hasDrifting || !hasExact {
		return
	}
	holderDrifts := drifting.holderStops != exact.holderStops
	votersDrift := drifting.rivalMayLead != exact.rivalMayLead

	margin := m.entry.Margin
	margin.FollowsClock = holderDrifts && votersDrift
	if holderDrifts {
		return
	}
	margin.UntriedDrift = space.LeaseClocks{Drift: clocks.Drift, Limit: clocks.Limit}.Allowance(p.length)
	if votersDrift {
		margin.UntriedDrift /= 2 // each side takes about half of the allowance
	}
}
