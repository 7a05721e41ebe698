package simlock

import (
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

// The property Lives lets several callers race for the lock, and adds a fault at that moment. This file builds those
// faults. Their times count from raceTime. With a TTL of 10s, for example:
//
//	just before  c1 is cut off, or the servers begin to return errors, or c1's next request is lost or delayed
//	50ms later   c1 crashes, when its call has returned and no successor has asked yet
//	15s later    a long fault ends, which has cost the holder its lease
//	20s later    a very late request arrives
//
// The file also says what a lease still promises under a fault. For example, a holder that is cut off may lose its lease.
// Shrinking moves and shortens faults, so those answers are read from the scenario, and not from what was drawn.

// An addFault adds one fault to a scenario.
type addFault func(*sim.Scenario)

// The values of network.Cut.Refuse.
const refusing, silently = true, false

// hasSessions reports whether a server keeps locks for a connection, as a database does for an open transaction. After
// a fault of the network, the server keeps such a lock until TCP gives up, and no client can help that.
func (l Lock) hasSessions() bool { return l.Session || len(world.RulesOf(l.Options...).Stores) > 0 }

// beforeRace is when a fault begins that hits the requests made at raceTime.
func (l Lock) beforeRace() clock.Duration {
	return l.inScenario(raceTime) - clock.Duration(l.roundTrip()/4)
}

// afterRace is when the calls made at raceTime have returned, and no successor has asked yet.
func (l Lock) afterRace() clock.Duration { return l.inScenario(raceTime) + l.inScenario(promptly)/2 }

func adding(faults ...scenario.Fault) addFault {
	return func(sc *sim.Scenario) { sc.Faults = append(sc.Faults, faults...) }
}

func (l Lock) crashAfterRace() []scenario.Fault {
	return l.closingSessions(scenario.Fault{Kind: fault.Crash, On: "c1", At: l.afterRace()})
}

// closingSessions returns the faults of a crash that leaves no session of the client open.
func (l Lock) closingSessions(crash scenario.Fault) []scenario.Fault {
	if l.hasSessions() {
		return []scenario.Fault{resetBefore(crash), crash}
	}
	return []scenario.Fault{crash}
}

func (l Lock) lossAfterRace() scenario.Fault {
	loss := l.loss("c1", raceTime, healed)
	loss.At = l.afterRace()
	return loss
}

func (l Lock) errorsUntil(end percent) addFault {
	return func(sc *sim.Scenario) { failRequests(sc, l.beforeRace(), l.inScenario(end)-l.beforeRace()) }
}

func (l Lock) silenceUntil(end percent) addFault {
	return func(sc *sim.Scenario) {
		all := append(l.serverNames(), sc.Hosts()...)
		sc.Network.Cuts = []network.Cut{{
			From: []string{"c1"}, To: all, At: l.beforeRace(), For: l.inScenario(end - raceTime),
		}}
	}
}

func (l Lock) atNextRequest(kind scenario.AimedKind, delay percent) addFault {
	return func(sc *sim.Scenario) {
		sc.Aimed = []scenario.Aimed{{Kind: kind, On: "c1", From: l.beforeRace(), For: l.inScenario(delay)}}
	}
}

func (l Lock) cutFromOneServer(length percent, refuses bool) addFault {
	return func(sc *sim.Scenario) {
		sc.Network.Cuts = []network.Cut{{
			From: []string{"c1"}, To: l.pickServers(sc, 1), At: l.beforeRace(), For: l.inScenario(length), Refuse: refuses,
		}}
	}
}

// cutFromMinority begins before any grant, for the reason that withServersDown gives.
func (l Lock) cutFromMinority(refuses bool) addFault {
	const from = oneTTL / 2
	return func(sc *sim.Scenario) {
		sc.Network.Cuts = []network.Cut{{
			From: []string{"c1", "c2"}, To: l.pickServers(sc, l.largestMinority()),
			At: l.inScenario(from), For: l.inScenario(livesEnd - from), Refuse: refuses,
		}}
	}
}

func (l Lock) pickServers(sc *sim.Scenario, count int) []string {
	servers := l.serverNames()
	first := pick(sc, "first server", servers[:l.Servers-count+1])
	return servers[slices.Index(servers, first):][:count]
}

// isMinorityDown reports whether a cut only takes away, for all lives, servers that the lock promises to do without.
func (l Lock) isMinorityDown(cut network.Cut) bool {
	coversLives := cut.At < l.inScenario(oneTTL) && cut.At+cut.For >= l.inScenario(livesEnd)
	return l.SurvivesMinority && coversLives && len(cut.To) <= l.largestMinority()
}

// leavesSessionOpen reports whether a client vanishes without closing its sessions, which only shrinking brings about.
func (c *client) leavesSessionOpen() bool {
	faults := c.p.Scenario().Faults
	return c.lock.hasSessions() && slices.ContainsFunc(faults, func(f scenario.Fault) bool {
		return f.Kind == fault.Crash && !slices.Contains(faults, resetBefore(f))
	})
}

// stoppedAt returns the true time from which no lock can stop a holder that has asked at some time, because the holder
// is paused or dead, or its session is gone. That may be Never.
func (c *client) stoppedAt(asked time.Duration) time.Duration {
	at := Never
	for _, f := range c.p.Scenario().Faults {
		stopsHolder := f.Kind != fault.Reset || c.lock.Session
		isOver := time.Duration(f.At+f.For) < asked
		if f.On == c.p.Client() && stopsHolder && !isOver {
			at = min(at, time.Duration(f.At))
		}
	}
	return at
}

// isDisturbed reports whether a fault may end a lease between two true times. A fault that is over still counts if it
// has broken connections. After other faults one renewal may fail, as in keepLaterLease.
func (c *client) isDisturbed(asked, ends time.Duration) bool {
	sc, recovers := c.p.Scenario(), c.lock.SurvivesFailedRenewal
	byFault := func(f scenario.Fault) bool {
		switch {
		case time.Duration(f.At) > ends, f.Kind == fault.Crash:
			return false
		case f.Kind == fault.Reset:
			return f.On == c.p.Client()
		}
		return !recovers || asked < time.Duration(f.At+f.For)
	}
	byCut := func(cut network.Cut) bool { return time.Duration(cut.At) <= ends && !c.lock.isMinorityDown(cut) }
	byMessage := func(a scenario.Aimed) bool {
		isSlight := 0 < a.For && a.For <= c.lock.inScenario(slightDelay)
		hasHitRelease := c.endings().hasReleaseBetween(time.Duration(a.From), asked)
		isHarmless := isSlight && hasHitRelease && (recovers || c.outlastsSlowRelease)
		return time.Duration(a.From) <= ends && !isHarmless
	}
	return slices.ContainsFunc(sc.Faults, byFault) || slices.ContainsFunc(sc.Network.Cuts, byCut) ||
		slices.ContainsFunc(sc.Aimed, byMessage)
}
