package aim

import (
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/scenario"
)

// This file steps wall clocks. Code that only reads its clock makes no call to aim at.
//
// Only this stage finds code that times one short request by its wall clock, and gets a negative latency: see
// TestEachStageFindsItsBug.

// A clockStepPlanner plans those runs.
type clockStepPlanner struct {
	scope     *scope
	agenda    *agenda
	runs      *runner
	baselines *baselines
}

// planClockSteps plans the steps of each client and host of a fault-free run. It leaves out stores: leases expire on their
// clocks, so no code withstands a large step there.
func (cp *clockStepPlanner) planClockSteps(r *outcome.Outcome, scale *timeScale) {
	sc := r.Scenario
	if !rules.IsService(&sc) {
		return
	}
	for client, c := range sc.Clients {
		if c.Store != "" || c.User {
			continue
		}
		cp.planRevisit(sc, client, wakeupsOf(r, client))
		if client > 0 && !c.Host { // it has the code of the first
			continue
		}
		cp.planStepsInWaits(r, client)
		if cp.scope.settings.Skew != nil {
			cp.planSkewedClockSteps(cp.baselines.togetherWith(space.Clocks{}, scale.nth), client)
		}
	}
}

// planClockStep plans one run in which a client's clock steps.
func (cp *clockStepPlanner) planClockStep(client string, by clock.Duration, variant func() (scenario.Scenario, bool)) {
	e := &searchplan.Entry{Subject: searchplan.Machine, Name: client, Fault: searchplan.StepAhead}
	if by < 0 {
		e.Fault = searchplan.StepBack
	}
	cp.agenda.plan(e, priority{tier: clockSteps}, func() searchplan.Reason { return cp.runs.once(variant()) })
}

// mostWaits is during how many requests of a client its clock steps, during how many sleeps, and during how many waits
// for a timer. Each costs a run in each direction.
const mostWaits = 8

// planStepsInWaits steps a clock during each distinct wait. Code that subtracts two wall times across that wait gets a
// negative duration after a step back, and sees a timeout after a step ahead.
func (cp *clockStepPlanner) planStepsInWaits(r *outcome.Outcome, client int) {
	sc := r.Scenario
	times := timesInWaits(r, client)
	steps := []clock.Duration{-cp.scope.largestStep(&sc)}
	if seesWallClock := cp.scope.OnMachines || r.Notes.ReadsWall; seesWallClock {
		times = withTimesInTimerWaits(times, r, client)
		steps = append(steps, cp.scope.largestStep(&sc))
	}
	for _, by := range steps {
		for _, at := range times {
			stepped := func() (scenario.Scenario, bool) { return cp.scope.WithStepBy(sc, client, at, by) }
			cp.planClockStep(sc.Clients[client].Name, by, stepped)
		}
	}
}

// timesInWaits returns an instant in each distinct request and sleep of a client.
func timesInWaits(r *outcome.Outcome, client int) (times []clock.Duration) {
	sc := &r.Scenario
	for _, q := range r.DistinctRequests(client, 0) {
		if len(times) < mostWaits && q.SentAt() < target.FaultsEnd(sc) {
			times = append(times, q.SentAt()+max(1, sc.Network.Request.Delay.Min))
		}
	}
	var sleeps []sleep
	wakeups := wakeupsOf(r, client)
	for i := 1; i < len(wakeups); i++ {
		sleeps = append(sleeps, sleep{from: wakeups[i-1], lasts: wakeups[i] - wakeups[i-1]})
	}
	for _, sleep := range distinctSleeps(sleeps, 2*target.Latency(sc)) {
		times = append(times, sleep.middle())
	}
	return times
}

// withTimesInTimerWaits adds an instant in each distinct wait for a timer or a ticker that has none yet. Without machines,
// no event shows such a wait.
func withTimesInTimerWaits(times []clock.Duration, r *outcome.Outcome, client int) []clock.Duration {
	var waits []sleep
	for _, w := range r.Notes.TimerWaits[client] {
		wait := sleep{from: clock.Duration(w.From), lasts: clock.Duration(w.To - w.From)}
		if wait.middle() < target.FaultsEnd(&r.Scenario) {
			waits = append(waits, wait)
		}
	}
	for _, wait := range distinctSleeps(waits, 0) {
		if !slices.ContainsFunc(times, wait.contains) {
			times = append(times, wait.middle())
		}
	}
	return times
}

// A sleep is the time between two instants at which a client's code runs, or the wait for one of its timers.
type sleep struct {
	from, lasts clock.Duration
	previous    clock.Duration // how long the sleep before it lasts, or 0
}

func (s sleep) middle() clock.Duration          { return s.from + s.lasts/2 }
func (s sleep) contains(at clock.Duration) bool { return s.from < at && at < s.from+s.lasts }

// distinctSleeps returns the first sleep of each sort that is longer than a round trip. No run notes the line of a sleep, so
// its length stands for that. Sleeps of very different lengths come first, because one with jitter would fill the list. The
// others differ by a little, or by the sleep before them.
func distinctSleeps(sleeps []sleep, roundTrip clock.Duration) (distinct []sleep) {
	var all []sleep
	var previous clock.Duration
	for _, s := range sleeps {
		if s.lasts > roundTrip {
			all = append(all, sleep{s.from, s.lasts, previous})
			previous = s.lasts
		}
	}
	isNear := func(a, b clock.Duration) bool { return 20*max(a-b, b-a) <= a }
	for _, isLike := range []func(a, b sleep) bool{
		func(a, b sleep) bool { return a.lasts < 2*b.lasts && b.lasts < 2*a.lasts },
		func(a, b sleep) bool { return isNear(a.lasts, b.lasts) && isNear(a.previous, b.previous) },
	} {
		for _, next := range all {
			if len(distinct) < mostWaits && !slices.ContainsFunc(distinct, func(known sleep) bool { return isLike(known, next) }) {
				distinct = append(distinct, next)
			}
		}
	}
	return distinct
}

// planSkewedClockSteps steps a clock by all of a set Skew, in both directions: early, and in the middle of the faults.
func (cp *clockStepPlanner) planSkewedClockSteps(sc scenario.Scenario, client int) {
	plan := func(at, by clock.Duration) {
		cp.planClockStep(sc.Clients[client].Name, by, func() (scenario.Scenario, bool) { return cp.scope.WithStepBy(sc, client, at, by) })
	}
	for _, at := range []clock.Duration{sc.Lock.TTL / 10, target.FaultsEnd(&sc) / 10, target.FaultsEnd(&sc) / 2} {
		plan(at, -*cp.scope.settings.Skew)
		plan(at, *cp.scope.settings.Skew)
	}
	// A step back can delay a timer by as much, and code may notice only when that fires.
	if outlasted := target.FaultsEnd(&sc) / 2; outlasted < *cp.scope.settings.Skew {
		plan(sc.Lock.TTL/10, -outlasted)
	}
}

// planRevisit sets a clock back so that the code reads the same times again, which a step of random size rarely
// achieves: once while it runs, and once while it is down, so that its next program begins when the first did.
func (cp *clockStepPlanner) planRevisit(sc scenario.Scenario, client int, wakeups []clock.Duration) {
	most := cp.scope.largestStep(&sc)
	c := sc.Clients[client]
	if at, by := revisit(wakeups, most); by > 0 {
		cp.planClockStep(c.Name, -by, func() (scenario.Scenario, bool) { return cp.scope.WithStepBy(sc, client, at, -by) })
	}
	crash := scenario.Fault{Kind: fault.Crash, On: c.Name, At: c.Start + sc.Lock.TTL/2, For: 2 * sc.Lock.TTL}
	if by := crash.At + crash.For - c.Start; client == 0 && by <= most && cp.scope.MayRestart(c) {
		cp.planClockStep(c.Name, -by, func() (scenario.Scenario, bool) {
			down, ok := cp.scope.WithFaults(sc, crash)
			stepped, isAllowed := cp.scope.WithStepBy(down, client, crash.At+crash.For/2, -by)
			return stepped, ok && isAllowed
		})
	}
}

// wakeupsOf returns the instants of the fault phase at which a client's code has run, as far as they are known.
func wakeupsOf(r *outcome.Outcome, client int) (instants []clock.Duration) {
	for _, at := range r.Notes.Wakeups[client] {
		instants = append(instants, clock.Duration(at))
	}
	if len(instants) == 0 { // without machines, only events show them
		for _, e := range r.History.All {
			if int(e.Client) == client && event.ProcessOf(&e).Number >= 0 {
				instants = append(instants, clock.Duration(e.At))
			}
		}
	}
	end, _ := slices.BinarySearch(instants, target.FaultsEnd(&r.Scenario))
	return slices.Compact(instants[:end])
}

// revisit returns the step back after which most of the later instants fall on earlier ones, and of such steps the
// largest. By is 0 if there is none.
func revisit(instants []clock.Duration, most clock.Duration) (at, by clock.Duration) {
	const candidates = 64
	if len(instants) < 2 {
		return 0, 0
	}
	first, last := instants[0], instants[len(instants)-1]
	split, _ := slices.BinarySearch(instants, min(first+most, (first+last+1)/2))
	split = max(split, 1)
	before, after := instants[:split], instants[split:]
	reach, _ := slices.BinarySearch(before, after[0]-most)
	bestHits := 0
	for _, early := range before[reach:min(reach+candidates, len(before))] {
		for _, late := range after[:min(len(after), candidates/8)] {
			step, hits := late-early, 0
			for i := 0; step <= most && i < len(after) && after[i]-step < after[0]; i++ {
				if _, hit := slices.BinarySearch(before, after[i]-step); hit {
					hits++
				}
			}
			if hits > bestHits {
				by, bestHits = step, hits
			}
		}
	}
	return (before[len(before)-1] + after[0] + 1) / 2, by
}
