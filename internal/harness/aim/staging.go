package aim

import (
	"slices"

	"driftlock/clock"
	"driftlock/internal/model/settings"
	"driftlock/sim/scenario"
)

// This file decides who takes part in a stage. The fewer, the better a trial can move the rival.

// A form is a way in which a holder comes to its work.
type form uint8

const (
	unknownForm form = iota
	byItself         // it needs no other client and no user
	onRequest        // it needs the request of one user
	besideUsers      // it needs all users
	amongPeers       // it needs other clients
)

// A staging says which stage to look for.
type staging struct {
	clocks   func(holder string) settings.Clocks
	seed     uint64
	machines int64
	holder   int  // or anyone: then each seed takes the next client, because they may differ
	form     form // that earlier seeds have shown

	// cutsOffServices is true if the holder also loses the hosts that it calls only during its work.
	cutsOffServices bool

	// startsLate is true once a rival has waited for its schedule. A holder whose wall clock is behind may be due right at
	// the start of a run, at a tick that no rival sees.
	startsLate bool
}

// findStage returns nil if no client does the work. It tries each form unless one is known, and notes which has worked.
func (s *Search) findStage(kind workKind, c *staging) *stage {
	forms := []form{byItself, amongPeers}
	if len(s.Rules.Users) > 0 {
		forms = []form{byItself, onRequest, besideUsers, amongPeers}
	}
	if c.form != unknownForm {
		forms = []form{c.form}
	}
	for _, f := range forms {
		if st := s.stageIn(f, kind, c); st != nil {
			c.form = f
			return st
		}
	}
	return nil
}

// drawStage returns a calm scenario with the worst clocks for a holder.
func (s *Search) drawStage(kind workKind, c *staging, holder int) scenario.Scenario {
	name := s.lab.Draw(Calmest{c.machines}).Clients[holder].Name
	sc := s.withoutLatency(s.withWorstClocks(c.clocks(name), c.machines))
	sc.Seed, sc.Inputs = c.seed, s.inputsOf(kind)
	return sc
}

func (s *Search) stageIn(f form, kind workKind, c *staging) *stage {
	if f == amongPeers {
		return s.stageAmongPeers(kind, c)
	}
	holder := c.holder
	if f == onRequest { // the load balancer prefers the first
		holder = 0
	} else if holder == anyone {
		holder = int(c.seed-1) % (len(rivals(new(s.drawStage(kind, c, 0)), 0)) + 1)
	}
	sc := s.drawStage(kind, c, holder).Clone()
	latecomers, absent := rivals(&sc, holder), users(&sc)
	switch f {
	case onRequest:
		latecomers, absent, sc.Service.FirstReachable = absent[1:], nil, true
	case besideUsers:
		absent = nil
	}
	r := s.try(s.admit(sc, func(sc *scenario.Scenario) {
		start(sc, slices.Concat(latecomers, absent), FaultsEnd(sc))
		if (delaysRivals(c.seed) || c.startsLate) && f == byItself { // so that a rival can ask before the holder does
			sc.Clients[holder].Start += min(sc.Lock.TTL/2, FaultsEnd(sc)/8)
		}
	}))
	st := r.stage(kind, holder)
	if st == nil {
		return nil
	}
	st.alone, st.latecomers = true, latecomers
	if !c.cutsOffServices {
		st.spareServices()
	}
	return st
}

func (s *Search) stageAmongPeers(kind workKind, c *staging) *stage {
	r := s.try(s.drawStage(kind, c, 0), true)
	if r == nil {
		return nil
	}
	_, holder, _ := r.markOf(kind, c.holder)
	if holder != 0 {
		r = s.try(s.drawStage(kind, c, holder), true)
	}
	return r.stage(kind, holder)
}

// spareServices keeps the hosts in reach that the holder first calls when it already works. They have not granted its lease, and
// work that can't reach them may give up long before its deadline.
func (st *stage) spareServices() {
	grantors := st.before(st.begin + st.settling())
	isService := func(q request) bool {
		isGrantor := slices.ContainsFunc(grantors, func(g request) bool { return g.callee == q.callee && g.at() < st.begin })
		return q.callee >= 0 && st.sc.Clients[q.callee].Host && !isGrantor
	}
	if _, voters := st.voters(); len(voters) > 0 { // a slow voter looks the same
		return
	}
	var kept []request
	for _, q := range st.requests {
		if !isService(q) {
			kept = append(kept, q)
		} else if name := st.sc.Clients[q.callee].Name; !slices.Contains(st.spared, name) {
			st.spared, st.hasServices = append(st.spared, name), true
		}
	}
	st.requests = kept
}

// users returns their numbers.
func users(sc *scenario.Scenario) (numbers []int) {
	for i, c := range sc.Clients {
		if c.User {
			numbers = append(numbers, i)
		}
	}
	return numbers
}

// start lets the first of some machines start at the first times, and all others at the last.
func start(sc *scenario.Scenario, machines []int, times ...clock.Duration) {
	for n, i := range machines {
		sc.Clients[i].Start = times[min(n, len(times)-1)]
	}
}

// isOnRequest reports whether the stage has that form.
func (st *stage) isOnRequest() bool { return st.sc.Service.FirstReachable }

// withNextRival returns the stage in which the second rival comes first.
func (st stage) withNextRival() *stage {
	st.rivals = slices.Concat(st.rivals[1:], st.rivals[:1])
	st.latecomers = st.rivals
	return &st
}
