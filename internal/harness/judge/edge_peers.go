package judge

import (
	"slices"

	"driftlock/clock"
	"driftlock/internal/model/fault"
	"driftlock/internal/model/settings"
	"driftlock/sim/history"
	"driftlock/sim/scenario"
	"driftlock/sim/space"
)

// Where clients grant leases to each other, all of them have to run, and a later start would change who wins. A pause of
// the rival would excuse the collision. So, if possible, the rival is moved by making one of its requests late. That must stay within
// its timeout, so it takes a lease shortly before whose end a rival happens to ask.

const (
	peerSeeds  = 8
	peerLeases = 24 // that are tried, in all seeds together
	peerCalls  = 3  // that are tried for each
)

// aimAmongPeers aims at the edge of the first lease of the holder at which that is possible.
func (a *aimer) aimAmongPeers(clocks settings.Clocks) {
	tried := 0
	for seed := range uint64(peerSeeds) {
		sc := a.withoutLatency(a.calmWith(clocks, a.together().Lock.TTL))
		sc.Seed = seed + 1
		o := a.run(sc, true)
		if o == nil {
			return
		}
		m, spared := marksOf(o.Keep().History, holder)[0], workplaces(o.History, holder)
		for begun := range m.starts(o.History) {
			if begun.client != holder || begun.at >= faultsEnd(&sc)/2 {
				continue
			}
			if anchors := anchorsOf(o, m, begun); len(anchors) > 0 {
				if tried++; a.aimAtPeers(anchors, m, spared) || tried == peerLeases {
					return
				}
			}
		}
	}
	a.noMargin(noRivalAsks)
}

// aimAtPeers aims at the grant and the renewals of one lease, and reports whether the search is over.
func (a *aimer) aimAtPeers(anchors []anchor, m mark, spared []string) (over bool) {
	for _, an := range anchors {
		e, why := a.newEdge(an, m, an.in.Lock.TTL, spared)
		if why == "" {
			rival, place := e.earliestRequest()
			if fillsLease := e.plain.left-e.done > e.scale/2; place == nil && len(anchors) == 1 && fillsLease {
				// A rival may wait for all its peers, also for a holder that is cut off. One that never renews need not be.
				e.cut, e.mark.once = e.settings.Lengthen(e.in, e.healed()), true
				e.plain = e.try(e.cut, true)
				rival, place = e.earliestRequest()
			}
			if place != nil {
				why = e.collide(rival, place)
			} else {
				why = noRivalAsks
			}
		}
		if over = over || why != noRivalAsks; why != "" {
			a.noMargin(why)
		}
	}
	return over || !a.mayGoOn()
}

// earliestRequest looks for a request of a rival that comes too early, and that wins the lease if it is a little late.
// It returns the first moment at which the rival then works.
func (e *edge) earliestRequest() (works clock.Duration, _ placement) {
	last := e.plain.last()
	if last == 0 || e.lastRun == nil {
		return never, nil
	}
	o, longest := e.lastRun, (last-e.done)/4
	var early []target
	for i, c := range slices.Backward(o.History.Calls) {
		at := clock.Duration(c.At)
		answered := c.Client != holder && c.ToPeer && c.Result != history.Unanswered && isStrikable(o.History, &c)
		if answered && last-longest < at && at < min(e.plain.rival-e.scale/100, last+2*longest) && len(early) < peerCalls {
			early = append(early, newTarget(o, i))
		}
	}
	for _, move := range []mover{e.requestLate, e.pausedBefore} {
		for _, t := range early {
			works = e.plain.rival
			wins := func(by clock.Duration) bool {
				at := e.try(move(e.cut, t, by)).rival
				won := at < e.plain.rival && at < clock.Duration(t.call.At)+by+e.scale/100
				if won {
					works = min(works, at)
				}
				return won
			}
			if wins(longest) {
				by := e.bisect(0, longest, wins)
				return works, func(sc scenario.Scenario) (scenario.Scenario, bool) { return move(sc, t, by) }
			}
		}
	}
	return never, nil
}

// A mover makes a rival ask later.
type mover func(sc scenario.Scenario, request target, by clock.Duration) (_ scenario.Scenario, ok bool)

func (e *edge) requestLate(sc scenario.Scenario, t target, by clock.Duration) (scenario.Scenario, bool) {
	return space.Admit(*e.space, sc, t.aim(scenario.LateRequest, by), clock.Duration(t.call.At))
}

// pausedBefore is for a rival that asks several peers at once, so that one late request does not help it. The pause excuses
// sections that overlap, but it still measures the margin.
func (e *edge) pausedBefore(sc scenario.Scenario, t target, by clock.Duration) (scenario.Scenario, bool) {
	pause := scenario.Fault{Kind: fault.Pause, On: sc.Clients[t.call.Client].Name, At: clock.Duration(t.call.At) - settling, For: by}
	sc, ok := e.admit(sc, func(sc *scenario.Scenario) { sc.Faults = append(sc.Faults, pause) })
	return sc, ok && e.settings.Allows(fault.Pause)
}

// settling is longer than it takes to open a connection without latency.
const settling = 10 * edgeLatency
