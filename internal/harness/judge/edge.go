package judge

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/internal/model/settings"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
	"driftlock/sim/space"
)

// This file aims at the edge of a lease. It sees the lease from outside, by the marked work alone.
//
// The first client is the holder. Its clock is as slow as the space allows, and all others are as fast. It is cut off
// right after a request that gives or renews its lease. One bisection finds the first moment at which a rival can begin
// the work. Another holds up the holder, and finds the last moment at which it still works. The time between the two is
// the drift margin. The last runs have both, so if those moments cross, an ordinary invariant is violated.

const (
	holder = 0

	// precision is that of each bisection, for a lease of a quarter of a second or more.
	precision = clock.Duration(250 * time.Microsecond)

	// edgeLatency hides less than the precision, although a first connection takes some twenty messages.
	edgeLatency = clock.Duration(10 * time.Microsecond)

	maxRenewals = 2 // distinct requests that are taken for renewals
)

// An edge is the search at one anchor.
type edge struct {
	*aimer
	anchor
	mark  mark
	scale clock.Duration    // the lease lasts for less than twice as long
	cut   scenario.Scenario // with the holder cut off, from done until healed
	plain handover          // of that scenario
}

func (e *edge) healed() clock.Duration { return e.done + pauseTTLs*e.scale }

// aimAtEdges aims at the edges of the first lease, with each of the worst clocks, and notes the least margin.
func (a *aimer) aimAtEdges() {
	switch {
	case !a.seesMarks:
		a.noMargin(unmarked)
	case !hasRivals(new(a.together())):
		a.noMargin(noRivals)
	default:
		for _, clocks := range a.worstClocks() {
			if a.seesPeers {
				a.aimAmongPeers(clocks)
			} else {
				a.aimAtFirstLease(clocks)
			}
		}
	}
}

// worstClocks returns the clocks under which a lease may be the shortest. With a Skew, a clock can't both start at the
// limit and drift on.
func (a *aimer) worstClocks() []settings.Clocks {
	name := a.together().Clients[holder].Name
	if a.settings.Skew != nil {
		return []settings.Clocks{{Slow: name, Ahead: name}, {Behind: name}}
	}
	return []settings.Clocks{{Slow: name, Behind: name}}
}

// withoutLatency returns a scenario in which messages take next to no time, unless the space fixes their latency, or the
// code would then retry so often that a run takes long.
func (a *aimer) withoutLatency(sc scenario.Scenario) scenario.Scenario {
	quick := sc
	for _, path := range []*network.Path{&quick.Network.Request, &quick.Network.Reply} {
		path.Delay = network.Delay{Min: min(path.Delay.Min, edgeLatency)}
	}
	if a.isBusy || !space.Contains(*a.space, quick, sc) {
		return sc
	}
	return quick
}

// aimAtFirstLease is for clients that don't need each other. A rival is moved by when it starts.
func (a *aimer) aimAtFirstLease(clocks settings.Clocks) {
	for _, scale := range a.scales() {
		alone := a.withoutLatency(a.calmWith(clocks, scale))
		o := a.run(a.admit(alone, func(sc *scenario.Scenario) { startRivals(sc, faultsEnd(sc), faultsEnd(sc)) }))
		if o == nil {
			return
		}
		marks := marksOf(o.Keep().History, holder)
		why := a.aimAtAnchors(o, marks[0], scale)
		if why == noRivalGetsIn {
			continue
		}
		if why != "" && len(marks) > 1 { // the margin of the others must not hide that
			a.noteUnmeasured(fmt.Sprintf("%q", marks[0]), why)
		}
		for _, m := range marks[1:] {
			if why := a.aimAtAnchors(o, m, scale); why != "" {
				a.noteUnmeasured(fmt.Sprintf("%q", m), why)
			}
		}
		a.noMargin(why)
		return
	}
	a.noMargin(noRivalGetsIn)
}

// scales returns the lengths of a lease to try. It need not be a key whose TTL the search knows.
func (a *aimer) scales() []clock.Duration {
	ttl := a.together().Lock.TTL
	if a.settings.HasTTL {
		return []clock.Duration{ttl}
	}
	scales := []clock.Duration{ttl, 4 * ttl, 16 * ttl}
	if renewed, ok := a.longestRenewed(); ok && renewed.TTL > time.Duration(16*ttl) {
		scales = append(scales, clock.Duration(renewed.TTL))
	}
	return scales
}

// aimAtAnchors aims at the grant and the renewals in a run of the holder alone. It returns why the grant has no margin.
func (a *aimer) aimAtAnchors(o *Outcome, m mark, scale clock.Duration) (why noMargin) {
	var anchors []anchor
	for begun := range m.starts(o.History) {
		if begun.client == holder {
			anchors = anchorsOf(o, m, begun)
			break
		}
	}
	if len(anchors) == 0 {
		return noRequestBeforeWork
	}
	spared := workplaces(o.History, holder)
	lease := clock.Duration(0) // as a guess for the next anchor
	for i, an := range anchors {
		e, whyNot := a.newEdge(an, m, scale, spared)
		if whyNot == "" {
			whyNot = e.aim(&lease)
		}
		switch {
		case i == 0 && whyNot == "":
			e.stepHostsAhead()
			e.afterLoss(spared)
		case i == 0 && whyNot == leavesNoTrace: // a later anchor may let the work end
			why = whyNot
		case i == 0:
			return whyNot
		case whyNot == "":
			why = ""
		case whyNot == neverStops:
			a.noteUnmeasured("the renewal by "+idOf(&an.call).String(), whyNot)
		}
	}
	return why
}

// newEdge cuts the holder off after an anchor, from all but the hosts that it needs for its work.
func (a *aimer) newEdge(an anchor, m mark, scale clock.Duration, spared []string) (*edge, noMargin) {
	e := &edge{aimer: a, anchor: an, mark: m, scale: scale}
	var ok bool
	if e.cut, ok = a.outage(an.in, holder, an.done, e.healed(), spared); !ok {
		return nil, noOutage
	}
	if !a.seesPeers {
		startRivals(&e.cut, e.healed(), e.healed())
	}
	e.plain = e.try(e.cut, true)
	return e, ""
}

// startRivals lets the first rival start at one time, and the others at another.
func startRivals(sc *scenario.Scenario, first, others clock.Duration) {
	sc.Clients = slices.Clone(sc.Clients)
	for i := range sc.Clients {
		if i != holder && !sc.Clients[i].Host {
			sc.Clients[i].Start, first = first, others
		}
	}
}

// try runs a scenario, if there is one, and returns what it shows while the holder is cut off.
func (e *edge) try(sc scenario.Scenario, ok bool) handover {
	o := e.run(sc, ok)
	if o == nil {
		return handover{rival: never}
	}
	return e.mark.handover(o.History, holder, e.done, e.healed())
}

// A placement moves the rival of a scenario to the first moment at which it can work.
type placement func(scenario.Scenario) (_ scenario.Scenario, ok bool)

// aim measures the margin, and runs holder and rival together. Lease is a guess, and gets what this anchor shows.
func (e *edge) aim(lease *clock.Duration) noMargin {
	if e.plain.last() == 0 {
		return leavesNoTrace
	}
	start, rival := e.earliestStart(*lease)
	if rival == never {
		return noRivalGetsIn
	}
	*lease = start - clock.Duration(e.call.At)
	return e.collide(rival, func(sc scenario.Scenario) (scenario.Scenario, bool) {
		startRivals(&sc, start, e.healed())
		return sc, true
	})
}

// earliestStart returns when a rival must start so that it works as early as it can, and when that is.
func (e *edge) earliestStart(guess clock.Duration) (start, works clock.Duration) {
	worksAt := func(start clock.Duration) clock.Duration {
		sc := e.cut
		startRivals(&sc, start, e.healed())
		return e.try(sc, true).rival
	}
	start = e.done + 2*e.scale
	if works = worksAt(start); works == never {
		return start, never
	}
	unhindered := works - start
	isInTime := func(tried clock.Duration) bool {
		at := worksAt(tried)
		if at < works {
			start, works = tried, at
		}
		return at <= tried+unhindered+e.precision()/2
	}
	low, high := e.done, start
	if guess += clock.Duration(e.call.At); low < guess && guess < high { // leases are mostly alike, to a millisecond
		const near = clock.Duration(2 * time.Millisecond)
		if isInTime(guess + near) {
			high = guess + near
		}
		if !isInTime(guess - near) {
			low = guess - near
		}
	}
	for high-low > e.precision() && e.mayGoOn() {
		if middle := (low + high) / 2; isInTime(middle) {
			high = middle
		} else {
			low, high = middle, max(middle, min(high, works-unhindered)) // a rival that polls has shown a bound
		}
	}
	return start, works
}

func (e *edge) precision() clock.Duration { return max(1, min(precision, e.scale/1000)) }

// bisect returns the lowest value above low, to the precision, for which something holds that does for high.
func (e *edge) bisect(low, high clock.Duration, holds func(clock.Duration) bool) clock.Duration {
	for high-low > e.precision() && e.mayGoOn() {
		if middle := (low + high) / 2; holds(middle) {
			high = middle
		} else {
			low = middle
		}
	}
	return high
}

// collide runs a rival that begins at its earliest together with a holder that works until its latest.
func (e *edge) collide(rival clock.Duration, place placement) noMargin {
	lease := rival - e.done
	if lease < e.scale/100 && e.failed == nil {
		return nothingExcludes
	}
	latest, why := e.latest()
	crosses := false
	for _, d := range latest {
		if sc, ok := place(d.sc); ok && d.last > rival {
			crosses = true
			e.runAsEdge(sc)
		}
	}
	if why != "" && !crosses {
		return why
	}
	worst := slices.MaxFunc(latest, func(a, b delayed) int { return cmp.Compare(a.last, b.last) })
	e.noteMargin(margin{
		is: rival - worst.last, lease: lease, in: e.in, countsFromReply: worst.countsFromReply, of: e.mark,
	})
	if e.failed == nil {
		e.stepBack(rival, place)
	}
	return ""
}

// runAsEdge makes a run in which holder and rival cross. If it fails, that takes the place of a narrower failure on the
// way to it, and shrinking keeps them crossed by as much. So the report shows how much margin is missing.
func (e *edge) runAsEdge(sc scenario.Scenario) {
	o := e.run(sc, true)
	if o == nil || o.Violation == nil || e.failed == nil {
		return
	}
	crossing := func(o *Outcome) clock.Duration {
		s := e.mark.handover(o.History, holder, 0, e.healed())
		return s.last() - s.rival
	}
	if by := crossing(o); e.failed.crossedBy < by {
		e.failed, o.crossedBy = o, by
		o.keeps = func(smaller *Outcome) bool { return crossing(smaller) >= by-min(by/50, 4*e.precision()) }
	}
}
