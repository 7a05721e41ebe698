package judge

import (
	"cmp"
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/internal/model/event"
	"driftlock/internal/model/settings"
	"driftlock/sim/history"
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

// An anchor is a request that may give or renew a lease.
type anchor struct {
	target
	done   clock.Duration // by then the holder has the reply
	renews bool           // it was made during the work
}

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
			if a.amongPeers() {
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
		if why := a.aimAtAnchors(o, scale); why != noRivalGetsIn {
			return
		}
	}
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
func (a *aimer) aimAtAnchors(o *Outcome, scale clock.Duration) (why noMargin) {
	m := markOf(o.History, holder)
	var anchors []anchor
	for begun := range m.starts(o.History) {
		if begun.client == holder {
			anchors = anchorsOf(o, m, begun)
			break
		}
	}
	if len(anchors) == 0 {
		return a.noMargin(noRequestBeforeWork)
	}
	spared := workplaces(o.History, holder)
	lease := clock.Duration(0) // as a guess for the next anchor
	for i, an := range anchors {
		e, why := a.newEdge(an, m, scale, spared)
		if why == "" {
			why = e.aim(&lease)
		}
		if why == leavesNoTrace && len(anchors) > 1 { // a later anchor may let the work end
			a.noMargin(why)
		} else if why != "" && i == 0 {
			return a.noMargin(why)
		}
		if why == "" && i == 0 {
			e.afterLoss(spared)
		}
	}
	return ""
}

// anchorsOf returns the holder's last request before it begins to work, and some that succeed during that work: the
// first of each sort and, if the work ends with a write, the last.
func anchorsOf(o *Outcome, m mark, begun start) (anchors []anchor) {
	h := o.History
	ends, spared := min(m.end(h, begun), faultsEnd(&o.Scenario)), workplaces(h, holder)
	settled := o.Scenario.Lock.TTL/1000 + 20*max(o.Scenario.Network.Reply.Delay.Min, o.Scenario.Network.Reply.Delay.Max)
	grant, last := -1, -1
	var renewals []int
	for i := range h.Calls {
		c := &h.Calls[i]
		isWork := c.ToPeer && slices.Contains(spared, h.Scenario.Place(int(h.Event(c.Step).Node)))
		known := func(n int) bool { return idOf(&h.Calls[n]) == idOf(c) }
		switch at := clock.Duration(c.At); {
		case c.Client != holder || !isStrikable(h, c) || !event.IsRequest(c) || isWork || at+settled >= ends && at >= begun.at:
		case at < begun.at:
			grant = i
		case c.Result == history.Succeeded:
			if last = i; len(renewals) < maxRenewals && !slices.ContainsFunc(renewals, known) {
				renewals = append(renewals, i)
			}
		}
	}
	if grant < 0 {
		return nil
	}
	if last >= 0 && m.resource != "" && !slices.Contains(renewals, last) {
		renewals = append(renewals, last)
	}
	anchors = []anchor{{newTarget(o, grant), begun.at, false}}
	for _, n := range renewals {
		anchors = append(anchors, anchor{newTarget(o, n), clock.Duration(h.Calls[n].At) + settled, true})
	}
	return anchors
}

// newEdge cuts the holder off after an anchor, from all but the hosts that it needs for its work.
func (a *aimer) newEdge(an anchor, m mark, scale clock.Duration, spared []string) (*edge, noMargin) {
	e := &edge{aimer: a, anchor: an, mark: m, scale: scale}
	var ok bool
	if e.cut, ok = a.outage(an.in, holder, an.done, e.healed(), spared); !ok {
		return nil, noOutage
	}
	if !a.amongPeers() {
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
		is: rival - worst.last, lease: lease, in: e.in, countsFromReply: worst.countsFromReply, fenced: !e.mark.unfenced,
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
	if o == nil || o.Violation == nil {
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

// stepBack sets the holder's wall clock back at the anchor. A holder that keeps its deadline on that clock then works on.
func (e *edge) stepBack(rival clock.Duration, place placement) {
	sc, ok := e.withStep(e.cut, holder, e.done, -pauseTTLs*e.scale)
	if ok && e.plain.last() < rival-e.scale/4 { // the work is short, so let it come just after the rival's
		sc, ok = e.pause(sc, rival+4*e.precision())
	}
	if ok {
		e.run(place(sc))
	}
}

// afterLoss makes the first request late with which a holder reacts to the loss of its lease. That is mostly a release.
// It arrives when the holder has got the lease again, and a rival is there.
func (e *edge) afterLoss(spared []string) {
	lost := e.plain.left
	if e.plain.wrote > 0 || lost < e.done+e.scale/2 || e.failed != nil {
		return
	}
	sc, ok := e.outage(e.settings.Lengthen(e.in, lost+(pauseTTLs+1)*e.scale), holder, e.done, lost-1, spared)
	startRivals(&sc, min(lost+2*e.scale, faultsEnd(&sc)), faultsEnd(&sc))
	o := e.run(sc, ok)
	for i := 0; o != nil && i < len(o.History.Calls); i++ {
		c := &o.History.Calls[i]
		if c.Client == holder && clock.Duration(c.At) >= lost && isStrikable(o.History, c) && event.IsRequest(c) {
			t := newTarget(o, i)
			e.run(space.Admit(*e.space, sc, t.aim(scenario.LateRequest, pauseTTLs*e.scale), clock.Duration(c.At)))
			return
		}
	}
}
