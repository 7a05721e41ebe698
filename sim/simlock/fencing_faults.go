package simlock

import (
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

// fencingFaults returns the faults of Lives, and those that only Fencing has.
func (l Lock) fencingFaults() [faultCount]addFault {
	const idle = 40 * 24 * time.Hour // such a step stands for a lock that is seldom used
	back := max(time.Hour, 100*l.TTL)
	faults := l.allFaults()
	faults[briefPause] = l.atNextRequest(fault.PauseAfterReply, 2*quarterTTL)
	faults[longPause] = l.atNextRequest(fault.PauseAfterReply, healed-raceTime)
	faults[suspended] = adding(scenario.Fault{
		Kind: fault.Suspend, On: "c1", At: l.beforeRace() + clock.Duration(l.roundTrip()),
		For: l.inScenario(healed - raceTime),
	})
	faults[clocksGoBack] = l.steppingAllClocks(-back)
	faults[clocksGoAhead] = l.steppingAllClocks(idle)
	faults[clocksGoAheadAndBack] = l.steppingAllClocks(idle, -idle-back)
	if l.Servers >= 3 {
		faults[partition] = l.partitionAtRace
	}
	return faults
}

// steppingAllClocks sets the wall clocks of all machines, shortly before the lives begin. Nobody holds the lock then.
func (l Lock) steppingAllClocks(steps ...time.Duration) addFault {
	return func(sc *sim.Scenario) {
		for i, by := range steps {
			at := l.inScenario(livesBegin - percent(len(steps)-i)*2*quarterTTL)
			for _, machine := range slices.Concat([]string{"c1", "c2"}, l.serverNames(), sc.Hosts()) {
				sc.Faults = append(sc.Faults, scenario.Fault{Kind: fault.Step, On: machine, At: at, By: clock.Duration(by)})
			}
		}
	}
}

// partitionAtRace leaves c1 only the minority that moveMajority takes from c2.
func (l Lock) partitionAtRace(sc *sim.Scenario) {
	kept := l.minority(sc, 2)
	lost := slices.DeleteFunc(l.serverNames(), func(name string) bool { return slices.Contains(kept, name) })
	l.refuse(sc, "c1", lost, l.beforeRace(), healed-raceTime)
}

// delayFaults moves the faults of a scenario to a later round trip.
func delayFaults(sc *sim.Scenario, by clock.Duration) {
	for i := range sc.Faults {
		sc.Faults[i].At += by
	}
	for i := range sc.Aimed {
		sc.Aimed[i].From += by
	}
	for i := range sc.Network.Cuts {
		sc.Network.Cuts[i].At += by
	}
}

// moveMajority lets successive holders reach different majorities. With three servers, the counter of A falls behind
// while c2 takes tokens from B and C. Then c1 reaches only A and C, and c2 only A and B. So a token that only C knows is
// missing from the next grant.
func (l Lock) moveMajority(sc *sim.Scenario) {
	const from, moves = oneTTL + quarterTTL + quarterTTL/4, raceTime - oneTTL
	l.refuse(sc, "c2", l.minority(sc, 0), l.inScenario(from), moves-from)
	l.refuse(sc, "c1", l.minority(sc, 1), l.inScenario(moves), livesEnd-moves)
	l.refuse(sc, "c2", l.minority(sc, 2), l.inScenario(moves), livesEnd-moves)
}

// minority returns the nth of the largest minorities that follow each other in a ring of the servers.
func (l Lock) minority(sc *sim.Scenario, nth int) []string {
	ring := slices.Repeat(l.serverNames(), 3)
	first := slices.Index(ring, pick(sc, "first in the ring", l.serverNames()))
	return ring[first+nth*l.largestMinority():][:l.largestMinority()]
}

// refuse lets some servers refuse the connections of a client.
func (l Lock) refuse(sc *sim.Scenario, client string, servers []string, at clock.Duration, length percent) {
	cut := network.Cut{From: []string{client}, To: servers, At: at, For: l.inScenario(length), Refuse: true}
	sc.Network.Cuts = append(sc.Network.Cuts, cut)
}
