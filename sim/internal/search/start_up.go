package search

import (
	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/scenario"
)

// This file lets users wait until the service is up. Otherwise they would spend their actions on refused connections.

// earlyUsersOneIn says in how many random scenarios users do not wait, because a request may meet a service that is half up.
const earlyUsersOneIn = 5

// learnStartUp notes how long the service takes to listen in the first run without faults. It reports whether users must wait.
func (s *Search) learnStartUp(o *outcome.Outcome) bool {
	actions, _ := o.Notes.Inputs.Actions()
	hasUsers := len(actions) > 0 && len(s.judge.Config().Users) > 0
	if s.upAt != nil || !hasUsers || !o.IsFaultless() {
		return false
	}
	upAt, _ := o.Notes.UpAt()
	s.upAt = new(prose.RoundUp(upAt + upAt/50)) // a clock may be slow
	return upAt > 0
}

// withStartUp returns a scenario of sim.Service whose users wait. A long start takes nothing from the time of faults.
func (s *Search) withStartUp(sc scenario.Scenario) scenario.Scenario {
	if s.upAt == nil {
		return sc
	}
	if faultsEnd := target.FaultsEnd(&sc); *s.upAt > faultsEnd/4 {
		sc = s.settings.Lengthen(sc, faultsEnd+*s.upAt)
	}
	if *s.upAt < target.FaultsEnd(&sc) { // or no action would run
		sc.Service.UpAt = *s.upAt
	}
	return sc
}
