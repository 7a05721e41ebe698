package search

import (
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

// When a saved failure passes in simtest.Check, the aimed search follows, and can find the bug again. A property or a
// replay has no such search. So this file makes the search of nearby.go for them, and adds one for messages that were
// lost or delayed by chance.
//
// Say the saved scenario loses some replies at random, and its seed happened to lose those to the writes of both c1 and
// c2. If the code now sends one more request, the seed loses other replies, and few seeds hit both writes. So the random
// losses are turned off, and a lost reply is aimed at each of the first calls that may be work. Then a second is aimed at
// the same call of a rival.

// A Recurrence searches near a saved failure for a property or a replay. Unlike in Check, no aimed search follows.
type Recurrence struct {
	// Space bounds the scenarios. It is nil if the test has none, and then only the faults of the saved scenario do.
	Space *space.Space

	// IsSaved reports whether a failure is the saved one. No other counts, because the file may be beyond what the code promises.
	IsSaved func(*outcome.Outcome) bool

	Limit NearLimit
}

// Near searches near the scenario of a run that has passed, unless the failure is still there and accepted.
func (r Recurrence) Near(j judge.Judge, passed *outcome.Outcome) Nearby {
	if passed.IsAccepted() {
		return Nearby{}
	}
	has := func(scenario.Scenario) bool { return true }
	if r.Space != nil {
		has = New(j, *r.Space, Config{}).StillHas
	}
	s := New(j.Experiment(), widestSpace(&passed.Scenario), Config{})
	near := s.searchNear(passed, r.Limit, has, r.IsSaved)
	quiet := passed.Scenario.Clone()
	n := &quiet.Network
	n.Request, n.Reply = network.Path{Delay: n.Request.Delay}, network.Path{Delay: n.Reply.Delay}
	for _, f := range judge.ByChance(&passed.Scenario.Network) {
		if near.Failure == nil {
			near.Failure = r.injectPairs(s, quiet, f)
		}
	}
	return near
}

// widestSpace returns a space in which the faults of a scenario may be aimed anywhere. It has the scenario's TTL, so that no
// fault is scaled to another.
func widestSpace(sc *scenario.Scenario) space.Space {
	sp := space.Faulty()
	if sc.Service != nil {
		sp = space.Service()
	}
	return sp.TTL(time.Duration(min(sc.Lock.TTL, space.MaxTTL)))
}

// injectPairs aims a fault at each of the first calls, and then also at the same call of a rival. It returns a run with
// the saved failure, or nil.
func (r Recurrence) injectPairs(s *Search, sc scenario.Scenario, f scenario.Aimed) *outcome.Outcome {
	recurs := func(o *outcome.Outcome) bool { return o.Failed() && !o.HasMismatchedTTL() && r.IsSaved(o) }
	runWithFault := func(t target.Target, sc scenario.Scenario) *outcome.Outcome {
		sc.Aimed = append(slices.Clip(sc.Aimed), t.Aim(f.Kind, f.For))
		return s.try(sc)
	}
	targets := min(targetsOfOwnSeed, r.Limit.Runs()/(1+targetsOfOtherSeed))
	withoutFault := s.try(sc)
	if recurs(withoutFault) {
		return withoutFault
	}
	for _, first := range workTargets(withoutFault, f, targets, func(*history.Call) bool { return true }) {
		if IsPast(r.Limit.Until) {
			break
		}
		once := runWithFault(first, sc)
		if recurs(once) {
			return once
		}
		isOfRival := func(c *history.Call) bool {
			return c.Client != first.Client && c.At >= first.At && c.Name == first.Name && c.Key == first.Key
		}
		for _, second := range workTargets(once, f, targetsOfOtherSeed, isOfRival) {
			if twice := runWithFault(second, once.Scenario); recurs(twice) {
				return twice
			}
		}
	}
	return nil
}

// workTargets returns the first calls of some sort that may be work, and at which a fault would end in time. A failed run has none.
func workTargets(o *outcome.Outcome, f scenario.Aimed, most int, is func(*history.Call) bool) (targets []target.Target) {
	if o.Failed() {
		return nil
	}
	for i := 0; i < len(o.History.Calls) && len(targets) < most; i++ {
		c := &o.History.Calls[i]
		if judge.MayBeWork(c) && is(c) && clock.Duration(c.At)+f.For < target.FaultsEnd(&o.Scenario) {
			targets = append(targets, target.New(o.Scenario, o.History, i))
		}
	}
	return targets
}
