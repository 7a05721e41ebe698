package simlock

import (
	"sync"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/internal/judge"
	"driftlock/sim/scenario"
)

// leakRound is the time for one lease of c1, and for a refusal and a wait of c2.
const leakRound = 3 * oneTTL

// noLeak lets c1 lose its first leases, and goes on with ordinary ones until the end. Each go statement that has then left
// several goroutines behind is a suspect, which longer trials convict or clear.
func noLeak(t *testing.T, l Lock) ([]experiment, error) {
	const losses = 6
	addLosses := func(sc *sim.Scenario) {
		if sc.Service.FailsOn != "" { // a failure may shrink to the losses that it needs
			return
		}
		sc.Service.FailsOn = leakWarning
		for round := range percent(losses) {
			sc.Faults = append(sc.Faults, l.lossInRound(round))
		}
	}
	e := l.scripted(script{length: (losses + 1) * leakRound, roles: leakRoles(func(percent) bool { return true })})
	e.space = e.space.Recovery(max(l.duration(8*leakRound), 2*time.Minute)).Edit(addLosses)
	e.scenarios, e.isEndless = 2, l.judgeOfPiles(t)
	return []experiment{e}, nil
}

func (l Lock) lossInRound(round percent) scenario.Fault {
	from := round*leakRound + staleFrom
	return l.loss("c1", from, from+3*oneTTL/2)
}

// leakRoles returns an owner and a rival, which play rounds for as long as a function of the round's instant says. The
// rival insists, because some locks are lost only when another client has taken them over.
func leakRoles(goesOn func(began percent) bool) []role {
	owner := func(c *client) {
		for began := oneTTL; goesOn(began) && c.at(began); began += leakRound {
			if h, err := c.acquire(oneTTL / 5); err == nil {
				h.keep(c.lock.TTL * 6 / 10)
				c.sleep(promptly)
				h.release()
			}
		}
	}
	rival := func(c *client) {
		for began := oneTTL; goesOn(began) && c.at(began+oneTTL/4); began += leakRound {
			c.ask(oneTTL / 20)
			if h, err := c.insist(oneTTL * 14 / 10); err == nil {
				h.release()
			}
		}
	}
	return []role{owner, rival}
}

// judgeOfPiles returns a config.Config.IsEndless. A go statement leaks if one of its goroutines outlasts the longest
// recovery period, and if their number grows with the rounds, and then grows again. A pool that starts a worker for each
// task looks the same until it is full. Each trial is made once, and only if a suspect has got that far.
func (l Lock) judgeOfPiles(t *testing.T) func(goStatement uintptr) bool {
	const growth = 3
	trial := func(rounds percent, recoveryPeriod time.Duration) func() census {
		return sync.OnceValue(func() census { return l.takeCensus(t, rounds, recoveryPeriod) })
	}
	trials := []func() census{trial(12, time.Duration(judge.LongestRecovery)), trial(64, l.TTL), trial(96, l.TTL)}
	return func(goStatement uintptr) bool {
		least := 1
		for _, trial := range trials {
			counts := trial()
			if counts == nil { // leaked goroutines can make a run too long
				continue
			}
			if counts[goStatement] < least {
				return false
			}
			least = counts[goStatement] + growth
		}
		return true
	}
}

// A census has how many goroutines each suspect go statement has left behind.
type census map[uintptr]int

// takeCensus plays some rounds, in half of which c1 loses its lease. It returns nil if the run does not get to its end.
func (l Lock) takeCensus(t *testing.T, rounds percent, recoveryPeriod time.Duration) census {
	l.TTL = min(l.TTL, time.Hour) // or the rounds would not fit into a scenario
	var faults []scenario.Fault
	for round := percent(0); round < rounds; round += 2 {
		faults = append(faults, l.lossInRound(round))
	}
	end := rounds * leakRound
	roles := leakRoles(func(began percent) bool { return began < end })
	e := l.scripted(script{length: end + oneTTL, faults: faults, roles: roles})
	e.space = e.space.Recovery(recoveryPeriod)
	e.isEndless = func(uintptr) bool { return false } // the run lists the suspects, and does not fail by them
	o := l.try(t, e, 0)
	if o.Notes.Programs == nil {
		return nil
	}
	counts := census{}
	for _, leak := range o.Notes.Waits.Leaks {
		counts[leak.GoStatement] += leak.Count
	}
	return counts
}
