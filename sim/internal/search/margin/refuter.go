package margin

import (
	"cmp"
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/base/prng"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/scenario"
)

// This file tries to refute a margin by a seeded local search. It knows nothing of grants, renewals or deadlines, so it
// does not share the blind spots of the measurement. It varies starts, delays, the cut and the seed, and keeps what makes
// the gap in a history smaller.
//
// A gap is an upper bound of the margin. The refuter pauses nobody, because a pause after the last check makes any gap
// zero. Each of its runs is a whole one of the space, so a violation in it is an ordinary one.
//
// Only this stage finds a holder that misses its MinMargin in one lease of ten, because it then works 700 ms longer: see
// TestEachStageFindsItsBug.

const (
	// refuterEvents is the budget for one margin. More finds rarer gaps, and slows down each test with MinMargin.
	refuterEvents = 300_000

	// maxDelays is how many delays a run may have. More can add up to a smaller gap, and mostly trip the code's timeouts.
	maxDelays = 4
)

// A candidateRun is a baseline with a value for all that the refuter varies.
type candidateRun struct {
	*baseline
	lease  clock.Duration // about how long the lease is
	cut    clock.Duration // when the holder is cut off
	seed   uint64
	starts []clock.Duration // of each client
	delays []scenario.Aimed

	// Its run has shown these.
	gap      clock.Duration // never: none
	requests []history.Call // that a delay may hit
}

func (p *candidateRun) until() clock.Duration { return p.cut + 2*p.lease }

// noteOrigin keeps the first runs of a measurement without their pauses, as candidates to begin from.
func (m *measurement) noteOrigin(r *cutResult) {
	const most = 4 // origins. They share one budget, so more of them climb less far
	t := r.exit.unpaused()
	t.rival = r.entry.unpaused.rival
	sc, ok := r.scenario(t)
	if !ok || len(m.origins) >= most || r.scale > m.longestScale(sc.Lock.TTL) {
		return
	}
	lease := min(max(r.entry.rivalEnters-r.cut(), r.scale/2), r.scale*3/2)
	p := candidateRun{baseline: r.baseline, lease: lease, seed: sc.Seed, delays: sc.Aimed[len(r.sc.Aimed):]}
	p.cut, _ = r.outage(t)
	for _, c := range sc.Clients {
		p.starts = append(p.starts, c.Start)
	}
	m.origins = append(m.origins, p)
}

// ownOrigins returns a candidate for each of the first clients as the holder, in which all others start at the cut.
func (m *measurement) ownOrigins() (origins []candidateRun) {
	const holders = 3 // one more than the measurement takes. Each further origin thins out the budget
	c := m.spec
	c.clients = max(c.clients, holders)
	for c.seed = 1; c.seed <= holders; c.seed++ {
		b := m.findBaseline(&c)
		if b == nil {
			continue
		}
		p := candidateRun{baseline: b, lease: m.origins[0].lease, cut: b.workBegins + 1, seed: b.sc.Seed}
		for _, client := range b.sc.Clients {
			p.starts = append(p.starts, min(client.Start, p.cut))
		}
		origins = append(origins, p)
	}
	return origins
}

// leastMargin returns the least margin that the measurement has shown, among them a negative one that it could not
// confirm, or nil.
func (m *measurement) leastMargin() *searchplan.Margin {
	var own searchplan.Plan
	for _, t := range m.byRequest {
		own.Add(t.Entry)
	}
	if seen := own.Least(searchplan.Skipped); seen != nil && seen.Is < 0 {
		return own.Least(searchplan.Measured, searchplan.Skipped)
	}
	return own.Least(searchplan.Measured)
}

// A climb is the search from one origin.
type climb struct {
	candidateRun
	latestCut clock.Duration
	idle      int // runs since it has last gained much; the least idle climb goes next
}

// refute climbs from each origin, and lowers the margin if a run shows a smaller gap. A move that has gained is made again,
// twice as far.
func (m *measurement) refute(seed uint64) searchplan.Reason {
	const bonus = 20 // runs for a climb that has gained a tenth. More would starve the other climbs
	var climbs []*climb
	events := 0
	for _, origin := range slices.Concat(m.origins, m.ownOrigins()) {
		events += m.evaluate(&origin)
		climbs = append(climbs, &climb{candidateRun: origin, latestCut: origin.cut + 2*origin.lease})
	}
	for random := prng.NewStream(seed); events < refuterEvents && m.testbed.Status() == target.Searching; {
		c := slices.MinFunc(climbs, func(a, b *climb) int { return a.idle - b.idle })
		if prng.Below(random.Next(), 4) == 0 {
			c = slices.MinFunc(climbs, func(a, b *climb) int { return cmp.Compare(a.gap, b.gap) })
		}
		for move, stride := random.Next(), clock.Duration(1); stride <= 1024; stride *= 2 {
			next, before := c.neighbour(move, stride), c.gap
			events += m.evaluate(&next)
			c.idle++
			if next.gap-4*precision <= before && next.requests != nil && next.cut < c.latestCut { // a server rounds to milliseconds
				c.candidateRun = next
			}
			if c.gap >= before-4*precision {
				break
			}
			if c.gap < before/10*9 {
				c.idle -= bonus
			}
		}
	}
	if m.testbed.Status() == target.Late {
		return searchplan.OutOfTime
	}
	return searchplan.OK
}

// evaluate runs a candidate, lowers the margin to its gap, and returns its cost in events. It forgets the delays that
// hit nothing.
func (m *measurement) evaluate(p *candidateRun) (events int) {
	p.gap, p.requests = never, nil
	if m.testbed.Status() != target.Searching {
		return eventsPerRun
	}
	r := m.try(m.scenarioOfCandidate(p))
	if r == nil {
		return eventsPerRun
	}
	gap, rivalEnters, work := p.gapIn(r)
	p.gap, p.delays = gap, nil
	for _, injection := range r.History.Injections {
		if injection.From <= rivalEnters && injection.Index >= len(p.sc.Aimed) {
			p.delays = append(p.delays, r.Scenario.Aimed[injection.Index])
		}
	}
	for _, c := range r.History.Calls {
		isCutOff := c.Client == p.holder && clock.Duration(c.At) > p.cut
		isWork := c.ToPeer && slices.Contains(p.reachableHosts, event.Callee(r.History, &c).Name)
		if event.IsRequest(&c) && target.CanBeHit(r.History, &c) && clock.Duration(c.At) <= rivalEnters && !isCutOff && !isWork {
			p.requests = append(p.requests, c)
		}
	}
	if least := m.leastMargin(); gap < least.Is && !near(gap, least.Is) {
		least.Is, least.In, least.Holder, least.Work, least.IsRefuted = gap, r.Scenario, p.holder, work, true
		least.Ending, least.FromReply, least.ByReplies, least.DrawnTTL = scenario.Fault{}, false, 0, 0
		least.RivalWait, least.MayWaitLess, least.EndsLease = 0, false, false
	}
	return eventsPerRun + r.History.Len()
}

// scenarioOfCandidate returns the scenario of a candidate, and whether the space has it.
func (m *measurement) scenarioOfCandidate(p *candidateRun) (scenario.Scenario, bool) {
	sc, ok := m.WithCuts(p.sc, p.partition(p.cut, p.until(), false)...)
	if ok {
		sc, ok = m.Admit(sc, func(sc *scenario.Scenario) {
			sc.Seed = p.seed
			for i, at := range p.starts {
				sc.Clients[i].Start = min(at, target.FaultsEnd(sc))
			}
		})
	}
	for i := 0; ok && i < len(p.delays); i++ {
		sc, ok = space.Admit(m.Space, sc, p.delays[i], p.delays[i].From)
	}
	return sc, ok
}

// gapIn returns the least time from the end of work that the holder does while it is cut off, to the beginning of the
// same work by a rival. Without the cut, a release would make any gap zero. The work may have any name with the measured
// pattern.
func (p *candidateRun) gapIn(r *outcome.Outcome) (gap, rivalEnters clock.Duration, work string) {
	gap, rivalEnters = never, p.until()
	seen := map[target.Work]bool{}
	for _, w := range r.Marks() {
		if int(w.Client) != p.holder || seen[w.Work] || !p.work.Has(w) || clock.Duration(w.At) >= p.until() {
			continue
		}
		seen[w.Work] = true
		same := p.work
		if w.Work != same.Work {
			same.Work, same.resources = w.Work, []string{w.Resource}
		}
		o := same.timesIn(r.History, p.holder, p.cut, p.until())
		if o.holderExits() > 0 && o.rivalEnters != never && o.rivalEnters-o.holderExits() < gap {
			gap, rivalEnters, work = o.rivalEnters-o.holderExits(), o.rivalEnters, w.Name
		}
	}
	return gap, rivalEnters, work
}

// neighbour changes one value or a few, often by the same length. The same move changes the same values.
func (p candidateRun) neighbour(move uint64, stride clock.Duration) candidateRun {
	random := prng.NewStream(move)
	below := func(n int) int { return int(prng.Below(random.Next(), int64(n))) }
	length := func() clock.Duration { // drawn from the lease: steps in proportion to the gap would never cross zero
		most := p.lease >> below([]int{3, 10}[below(2)])
		return stride * clock.Duration(prng.Between(random.Next(), int64(most/2), int64(most))*int64(1-2*below(2)))
	}
	p.starts, p.delays = slices.Clone(p.starts), slices.Clone(p.delays)
	by := length()
	for more := true; more; more = below(2) == 0 {
		if below(2) == 0 {
			by = length()
		}
		switch choice := below(20); {
		case choice < 7 && len(p.requests) > 0:
			p.addDelay(&p.requests[below(len(p.requests))], []scenario.AimedKind{fault.LateRequest, fault.LateReply}[below(2)], by)
		case choice < 10 && len(p.delays) > 0:
			p.delays[below(len(p.delays))].For += by
		case choice < 17:
			movable := slices.Concat([]int{p.holder}, p.rivals, users(&p.sc))
			p.moveStart(movable[below(len(movable))], by)
		case choice < 19:
			p.cut = max(1, p.cut+by)
		default:
			p.seed = 1 + uint64(below(1000))
		}
	}
	p.delays = slices.DeleteFunc(p.delays, func(d scenario.Aimed) bool { return d.For <= 0 || d.For > 2*p.lease })
	for len(p.delays) > maxDelays || len(p.delays) > 0 && below(6) == 0 {
		i := below(len(p.delays))
		p.delays = slices.Delete(p.delays, i, i+1)
	}
	return p
}

func (p *candidateRun) addDelay(c *history.Call, kind scenario.AimedKind, by clock.Duration) {
	on := p.sc.Clients[c.Client].Name
	delay := scenario.Aimed{Kind: kind, On: on, Call: c.Name, Key: c.Key, From: clock.Duration(c.At), For: max(by, -by)}
	p.delays = append(p.delays, delay)
}

// moveStart moves the start of a client, and with it the faults that hit that client.
func (p *candidateRun) moveStart(client int, by clock.Duration) {
	by = min(max(0, p.starts[client]+by), p.until()) - p.starts[client]
	p.starts[client] += by
	for i := range p.delays {
		if d := &p.delays[i]; d.On == p.sc.Clients[client].Name {
			d.From = max(0, d.From+by)
		}
	}
	if client == p.holder {
		p.cut = max(1, p.cut+by)
	}
}
