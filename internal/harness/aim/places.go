package aim

import (
	"slices"

	"driftlock/clock"
	"driftlock/internal/model/callsite"
	"driftlock/internal/model/fault"
	"driftlock/internal/model/rules"
	"driftlock/sim/scenario"
	"driftlock/sim/space"
)

// This file aims at the places where code reads the clock or locks a mutex. It preempts a goroutine at each, in a run of
// its own, and lets the clocks tick.

// maxPlaces is how many places are tried: the user's own, and those in dependencies.
var maxPlaces = map[tier]int{ownPlaces: 120, otherPlaces: 24}

// planPlaces plans the faults in the code of a calm scenario.
func (s *Search) planPlaces(sc scenario.Scenario) {
	if !s.OnMachines || !s.settings.IsService {
		return
	}
	s.planTicks(sc)
	survey := &Entry{Subject: Place, Name: "the places of a calm run"}
	if !s.settings.AllowsAimed(fault.Preempt) {
		survey.Fault = fault.Preempt
		s.add(survey).end(RuledOut)
		return
	}
	s.plan(survey, priority{tier: ownPlaces}, func() Reason { return s.survey(sc) })
}

func (s *Search) planTicks(sc scenario.Scenario) {
	s.plan(&Entry{Subject: Machine, Name: "each clock", Fault: fault.Tick}, priority{tier: clockSteps, rank: 1}, func() Reason {
		ticking, ok := sc, true
		for _, c := range sc.Clients {
			if ok && c.Store == "" {
				ticking, ok = space.Admit(s.Space, ticking, scenario.Aimed{Kind: fault.Tick, On: c.Name}, 0)
			}
		}
		return s.once(ticking, ok)
	})
}

// survey runs a calm scenario again, and plans a preemption at each place where another goroutine could overtake. The run
// before it has filled the libraries' caches, so it sees no place that only the first run of a process reaches.
func (s *Search) survey(sc scenario.Scenario) Reason {
	r := s.lab.Survey(sc)
	if r == nil || r.Failed {
		return Done
	}
	visits := slices.Clone(r.Notes.Contended)
	slices.SortStableFunc(visits, func(a, b rules.Visit) int { return int(a.Owner) - int(b.Owner) })
	seen, planned := map[rules.Point]bool{}, map[tier]int{}
	for _, v := range visits {
		if seen[v.Point] {
			continue
		}
		seen[v.Point] = true
		p := priority{tier: otherPlaces}
		if v.Owner == callsite.User {
			p = priority{tier: ownPlaces}
		}
		planned[p.tier]++
		s.planPreemption(sc, v, p, planned[p.tier] > maxPlaces[p.tier])
	}
	return Done
}

func (s *Search) planPreemption(sc scenario.Scenario, v rules.Visit, p priority, isCapped bool) {
	e := &Entry{Subject: Place, Name: v.Line, Fault: fault.Preempt}
	if isCapped {
		s.add(e).end(Capped)
		return
	}
	s.plan(e, p, func() Reason {
		preempted, ok := space.Admit(s.Space, sc, Preemption(&sc, v), clock.Duration(v.At))
		if !ok {
			return NoRoom
		}
		switch r := s.try(preempted, true); {
		case r == nil && s.lab.Status() == Late:
			return OutOfTime
		case r != nil && !r.lastAimedStruck():
			return Missed
		}
		e.Struck++
		return Done
	})
}

// Preemption returns the fault that strikes a visit of a scenario's run.
func Preemption(sc *scenario.Scenario, v rules.Visit) scenario.Aimed {
	return scenario.Aimed{
		Kind: fault.Preempt, On: sc.Clients[v.Client].Name, Call: v.Call, Key: v.Function, From: clock.Duration(v.From), Nth: v.Nth,
	}
}
