package search

import (
	"fmt"
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/coverage"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/report/progress"
	"driftlock/sim/internal/search/aim"
	"driftlock/sim/node"
	"driftlock/sim/scenario"
)

// A saved failure that passes is not always fixed. An edit that leaves the bug in place may have renamed the call that a
// fault waits for, moved that call in time, or changed a TTL or what the seed decides. So this file searches near the
// saved scenario. Say the file pauses c1 before "SET lock:7", and the code now takes its lock with a script. Up to 40
// runs follow:
//
//	1. the scenario without its aimed fault, to see which calls the code makes now
//	2. the pause at up to 12 calls that resemble the old one, such as "EVALSHA lock:7"
//	3. the same with other seeds and 2 calls each, and with the timed faults up to 3 round trips later
//
// If the code's TTL has changed, every other seed also scales the scenario to the new TTL. The first failure ends the
// search.

const (
	nearbyRuns       = 40 // scenarios for all files of a test
	fewestNearbyRuns = 12 // for one of many files

	// The first aimed fault is tried at so many targets with the file's seed, and with each other seed.
	targetsOfOwnSeed, targetsOfOtherSeed = 12, 2

	// Faults with a fixed time are put off by up to so many round trips, because the code may make more requests before.
	mostRoundTrips = 3
)

// A NearLimit ends the search near one saved failure. The zero value is that of a single file, with all the time it needs.
type NearLimit struct {
	Files    int       // that share the scenarios
	IsHalved bool      // a property has a new draw, whose variants get the other half of the file's share
	IsShort  bool      // go test has the flag -short
	Until    time.Time // see IsPast
}

// NewNearLimit returns the limit for the files of a test. They get as much of the time until its timeout as a search does.
func NewNearLimit(files int, isShort bool, timeout time.Time) NearLimit {
	return NearLimit{Files: files, IsShort: isShort, Until: newLimits(time.Now(), timeout, 0, 0).Extra}
}

// Runs returns how many scenarios the file gets.
func (l NearLimit) Runs() int {
	runs := max(nearbyRuns/max(l.Files, 1), fewestNearbyRuns)
	if l.IsHalved {
		runs /= 2
	}
	if l.IsShort { // as rapid does
		return runs / 5
	}
	return runs
}

// Nearby is what the search near a saved failure has shown. The zero value stands for no search.
type Nearby struct {
	Runs     int
	Dropped  int              // those of them that a property has rejected
	Injected int              // the runs in which the file's aimed faults were injected
	Failure  *outcome.Outcome // nil: none

	HasOtherTTL   bool // the code no longer uses the TTL of the file
	HasOtherDraws bool // a property draws a value that the file lacks

	// GetsToCheck says that the run without faults gets to the coverage.MissedCheck of the file.
	GetsToCheck bool
}

// RuledOutNote is a row for the report of a saved failure that the space no longer has, and otherwise empty.
func (s *Search) RuledOutNote(saved *outcome.Outcome) prose.Row {
	isScripted := s.judge.Config().Suite.Scenarios > 0 // a suite adds faults that its space does not list
	if saved.Scenario.SavedBy == 0 || isScripted || s.StillHas(saved.Scenario) {
		return prose.Row{}
	}
	const ruledOut = "The test's space no longer has this scenario"
	if slices.ContainsFunc(saved.Scenario.Faults, s.settings.IsBeyondDrift) {
		return prose.RowOf("Note:", ruledOut+", because one of its clocks drifts more than the space allows. If the code "+
			"compares the times of different machines, an offset breaks it just as well, so test it with p.WallClock() and "+
			"Skew. Otherwise, if production can't have such a clock, delete the file.")
	}
	return prose.RowOf("Note:", ruledOut+". If production can't have it either, delete the file.")
}

// StillHas reports whether a saved scenario is of the space.
func (s *Search) StillHas(sc scenario.Scenario) bool {
	return s.settings.StillHas(sc, s.FaultFreeScenario(0, 1))
}

// WithAllowedPauses returns a saved failure whose pauses are no longer than the space's Pauses, which the test may have narrowed
// since. The pause of ForCorrectness keeps its length, because the space doesn't bound it.
func (s *Search) WithAllowedPauses(sc scenario.Scenario) scenario.Scenario {
	isScripted := s.judge.Config().Suite.Scenarios > 0
	if isWritten := sc.SavedBy == 0 && sc.RapidDraws == ""; isWritten || isScripted {
		return sc
	}
	allowed := space.CutPauses(s.space, sc, s.FaultFreeScenario(0, 1))
	if s.judge.Config().Correctness {
		allowed.Aimed = sc.Aimed
	}
	return allowed
}

// HasWithAimed is StillHas for the file of another test, whose aimed faults may be beyond this test's space too.
func (s *Search) HasWithAimed(sc scenario.Scenario) bool {
	isBeyond := func(a scenario.Aimed) bool {
		return !s.settings.AllowsAimed(a.Kind) || fault.Aimed(a.Kind).Like == fault.Pause && a.For > s.settings.LongestPause
	}
	return s.StillHas(sc) && !slices.ContainsFunc(sc.Aimed, isBeyond)
}

// SearchNear searches near the scenario of a run that has passed. It makes no run if the space no longer has that scenario,
// or if the failure is still there and accepted.
func (s *Search) SearchNear(saved *outcome.Outcome, limit NearLimit) Nearby {
	if saved.IsAccepted() || !s.StillHas(saved.Scenario) {
		return Nearby{}
	}
	return s.searchNear(saved, limit, s.StillHas, nil)
}

// searchNear tries only the scenarios for which has returns true. Unless only is nil, it says which failures count.
func (s *Search) searchNear(saved *outcome.Outcome, limit NearLimit, has func(scenario.Scenario) bool, only func(*outcome.Outcome) bool) Nearby {
	base, baseline := saved.Scenario, s.FaultFreeScenario(0, 1)
	faults, newTTLs := base.Aimed, s.changedTTLs(saved)
	n := nearSearch{Search: s, only: only, limit: limit}
	n.HasOtherTTL = len(newTTLs) > 0 && !slices.Contains(newTTLs, time.Duration(base.Lock.TTL))
	defer s.judge.Progress.Follow(n.stage)()
	if check := coverage.MissedCheck(saved); check != nil {
		o := s.judge.Experiment().Try(baseline, judge.How{})
		n.GetsToCheck = o.History != nil && check.IsIn(o)
	}
	n.how.Survey = slices.ContainsFunc(faults, func(a scenario.Aimed) bool { return a.Kind == fault.Preempt })
	base.Aimed, base.Expect, base.Cause = nil, nil, nil
	base.About, base.FailedCheck, base.SavedBy = "", "", 0
	n.try(base, faults, targetsOfOwnSeed)
	for round := 1; n.goesOn(); round++ {
		base.Seed++
		sc := putOff(base, round%(mostRoundTrips+1))
		sc.Aimed = faults
		if round%2 == 1 && len(newTTLs) > 0 {
			sc = s.scaledTo(sc, clock.Duration(newTTLs[round/2%len(newTTLs)]))
		}
		if sc.Check() != nil || !has(sc) {
			n.try(base, faults, targetsOfOtherSeed)
			continue
		}
		aimed := sc.Aimed
		sc.Aimed = nil
		n.try(sc, aimed, targetsOfOtherSeed)
	}
	return n.Nearby
}

// changedTTLs returns the TTLs of the code, unless a known lock has the one for which the scenario was drawn. Without LockKeys,
// the result may include that TTL.
func (s *Search) changedTTLs(saved *outcome.Outcome) []time.Duration {
	if s.settings.HasTTL || slices.Contains(saved.Verdict.TTLs, time.Duration(saved.Scenario.Lock.TTL)) {
		return nil
	}
	return s.scale.ttlsOf(saved, len(s.calendar.due) > 0)
}

// scaledTo returns a scenario for another TTL, with its starts and faults scaled in proportion. The recovery period gets
// no shorter.
func (s *Search) scaledTo(original scenario.Scenario, ttl clock.Duration) scenario.Scenario {
	sc := original.Clone()
	ratio := clock.Ratio(int64(ttl), int64(sc.Lock.TTL))
	scale := func(times ...*clock.Duration) {
		for _, d := range times {
			*d = clock.Duration(ratio.Elapsed(int64(*d)))
		}
	}
	if ttl > sc.Lock.TTL {
		scale(&sc.Until, &sc.Grace)
		if now := s.withTTL(ttl).Service; sc.Service != nil && now != nil {
			sc.Until += max(0, now.Recovery-sc.Service.Recovery)
			sc.Service.Recovery, sc.Service.Shutdown = max(sc.Service.Recovery, now.Recovery), max(sc.Service.Shutdown, now.Shutdown)
		}
	}
	for i := range sc.Clients {
		scale(&sc.Clients[i].Start)
		if sc.Clients[i].Start > 0 { // a rival must come after the millisecond in which a key expires
			sc.Clients[i].Start += clock.Duration(time.Millisecond)
		}
	}
	for i, f := range sc.Faults {
		if scale(&sc.Faults[i].At); f.Kind != fault.Blackout { // the space bounds those
			scale(&sc.Faults[i].For)
		}
		syncsEverySecond := func(n scenario.Node) bool { return n.Name == f.On && n.Persistence == node.EverySecond }
		isBoundByRedis := f.Kind == fault.Crash && slices.ContainsFunc(sc.Nodes, syncsEverySecond)
		isBoundBySpace := f.Kind == fault.Step && (s.settings.Skew != nil || s.settings.Step != nil)
		if !isBoundByRedis && !isBoundBySpace {
			scale(&sc.Faults[i].By)
		}
	}
	for i := range sc.Network.Cuts {
		scale(&sc.Network.Cuts[i].At, &sc.Network.Cuts[i].For)
	}
	for i := range sc.Aimed {
		scale(&sc.Aimed[i].From, &sc.Aimed[i].For)
	}
	sc.Lock.TTL = ttl
	// A drift buffer covers less of a longer TTL.
	if sc.Check() != nil || len(invariants.Assumptions(&sc)) > len(invariants.Assumptions(&original)) {
		return original
	}
	return sc
}

// withTTL returns the simplest scenario of the space for a TTL.
func (s *Search) withTTL(ttl clock.Duration) scenario.Scenario {
	return space.Draw(s.space.Fit(time.Duration(ttl)), aim.Calmest{Machines: 1})
}

// putOff returns a scenario whose faults and cuts come some round trips later.
func putOff(sc scenario.Scenario, roundTrips int) scenario.Scenario {
	sc = sc.Clone()
	by := clock.Duration(roundTrips) * (sc.Network.Request.Delay.Min + sc.Network.Reply.Delay.Min)
	for i := range sc.Faults {
		sc.Faults[i].At += by
	}
	for i := range sc.Network.Cuts {
		sc.Network.Cuts[i].At += by
	}
	return sc
}

type nearSearch struct {
	*Search
	how   judge.How
	only  func(*outcome.Outcome) bool // says which failures count; nil: all
	limit NearLimit
	Nearby
}

func (n *nearSearch) stage() progress.Stage {
	text := fmt.Sprintf("the saved failure passes as it is, and so do %d of %d scenarios near it", n.Runs, n.limit.Runs())
	return progress.Stage{Text: text, RunsLeft: n.limit.Runs() - n.Runs}
}

func (n *nearSearch) goesOn() bool {
	return n.Runs < n.limit.Runs() && n.Failure == nil && !IsPast(n.limit.Until)
}

// try judges a scenario, and adds the faults one by one, since the call for a later one may follow from an earlier one. It
// tries the first at several targets.
func (n *nearSearch) try(sc scenario.Scenario, faults []scenario.Aimed, targets int) {
	if !n.goesOn() {
		return
	}
	n.Runs++
	scope := judge.Aimed
	if n.only != nil { // no search follows, which would aim the file's faults
		scope = judge.OwnFaults
	}
	o := n.judge.Rule(sc, scope, n.how).Final
	if o.IsDropped {
		n.Dropped++
		return
	}
	if n.judge.Settle(o) && (n.only == nil || n.only(o)) {
		n.Failure = o
	}
	if o.Failed() {
		return
	}
	var variants []scenario.Scenario
	for len(faults) > 0 && len(variants) == 0 { // fixed code may lack the retry that a later fault waits for
		variants = aim.Retargeted(aim.Config{Space: n.space, Options: n.judge.Config()}, o, faults[0], targets)
		if len(variants) == 0 {
			faults = faults[1:]
		}
	}
	if len(faults) == 0 && len(o.History.Injections) > 0 {
		n.Injected++
	}
	for _, variant := range variants {
		n.try(variant, following(faults[1:], faults[0], variant.Aimed[len(variant.Aimed)-1]), 1)
	}
}

// following returns faults that have moved along with an earlier one, to another replica or another time.
func following(faults []scenario.Aimed, was, now scenario.Aimed) []scenario.Aimed {
	faults = slices.Clone(faults)
	for i := range faults {
		a := &faults[i]
		switch a.On {
		case was.On:
			a.On = now.On
		case now.On:
			a.On = was.On
		}
		a.From = max(0, a.From+now.From-was.From)
	}
	return faults
}

// Retargeted returns the scenario of a run with a fault added at the closest call, if there is one.
func Retargeted(j judge.Judge, sp space.Space, o *outcome.Outcome, wanted scenario.Aimed) []scenario.Scenario {
	return aim.Retargeted(aim.Config{Space: sp, Options: j.Config()}, o, wanted, 1)
}
