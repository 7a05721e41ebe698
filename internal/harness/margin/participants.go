package margin

import (
	"slices"

	"driftlock/clock"
	"driftlock/internal/harness/target"
	"driftlock/sim/scenario"
)

// This file decides who takes part in a stage. The fewer, the better a trial can move the rival.

// A participants is a way in which a holder comes to its work.
type participants uint8

const (
	unknownParticipants participants = iota
	holderAlone                      // it needs no other client and no user
	oneUser                          // it needs the request of one user
	allUsers                         // it needs all users
	allPeers                         // it needs other clients
)

// A baselineSpec says which stage to look for.
type baselineSpec struct {
	seed         uint64
	clients      int64
	holder       int          // or anyone: then each seed takes the next client, because they may differ
	participants participants // that earlier seeds have shown

	// cutsOffServices is true if the holder also loses the hosts that it calls only during its work.
	cutsOffServices bool

	// startsLate is true once a rival has waited for its schedule. A holder whose wall clock is behind may be due right at
	// the start of a run, at a tick that no rival sees.
	startsLate bool
}

// findBaseline returns nil if no client does the work. It tries each form unless one is known, and notes which has worked.
func (v *env) findBaseline(c *baselineSpec) *baseline {
	forms := []participants{holderAlone, allPeers}
	if len(v.Rules.Users) > 0 {
		forms = []participants{holderAlone, oneUser, allUsers, allPeers}
	}
	if c.participants != unknownParticipants {
		forms = []participants{c.participants}
	}
	for _, f := range forms {
		if st := v.baselineWith(f, c); st != nil {
			c.participants = f
			return st
		}
	}
	return nil
}

// drawBaseline returns a calm scenario with the worst clocks for a holder.
func (v *env) drawBaseline(c *baselineSpec, holder int) scenario.Scenario {
	sc := v.runner.Calm(c.clients, holder)
	sc.Seed = c.seed
	return sc
}

func (v *env) baselineWith(f participants, c *baselineSpec) *baseline {
	if f == allPeers {
		return v.baselineAmongPeers(c)
	}
	holder := c.holder
	if f == oneUser { // the load balancer prefers the first
		holder = 0
	} else if holder == AnyHolder {
		holder = int(c.seed-1) % (len(target.Rivals(new(v.drawBaseline(c, 0)), 0)) + 1)
	}
	sc := v.drawBaseline(c, holder).Clone()
	latecomers, absent := target.Rivals(&sc, holder), users(&sc)
	switch f {
	case oneUser:
		latecomers, absent, sc.Service.FirstReachable = absent[1:], nil, true
	case allUsers:
		absent = nil
	}
	r := v.try(v.Admit(sc, func(sc *scenario.Scenario) {
		start(sc, slices.Concat(latecomers, absent), target.FaultsEnd(sc))
		if (delaysRivals(c.seed) || c.startsLate) && f == holderAlone { // so that a rival can ask before the holder does
			sc.Clients[holder].Start += min(sc.Lock.TTL/2, target.FaultsEnd(sc)/8)
		}
	}))
	st := baselineOf(r, v.Work, holder)
	if st == nil {
		return nil
	}
	st.alone, st.lateStarters = true, latecomers
	if !c.cutsOffServices {
		st.keepServicesReachable()
	}
	return st
}

func (v *env) baselineAmongPeers(c *baselineSpec) *baseline {
	r := v.try(v.drawBaseline(c, 0), true)
	if r == nil {
		return nil
	}
	_, holder, _ := firstWork(r, v.Work, c.holder)
	if holder != 0 {
		r = v.try(v.drawBaseline(c, holder), true)
	}
	return baselineOf(r, v.Work, holder)
}

// keepServicesReachable keeps the hosts in reach that the holder first calls when it already works. They have not granted its lease, and
// work that can't reach them may give up long before its deadline.
func (st *baseline) keepServicesReachable() {
	grantors := st.answeredBy(st.workBegins + st.connectTime())
	isService := func(q request) bool {
		isGrantor := slices.ContainsFunc(grantors, func(g request) bool { return g.callee == q.callee && g.SentAt() < st.workBegins })
		return q.callee >= 0 && st.sc.Clients[q.callee].Host && !isGrantor
	}
	if _, voters := st.voters(); len(voters) > 0 { // a slow voter looks the same
		return
	}
	var kept []request
	for _, q := range st.requests {
		if !isService(q) {
			kept = append(kept, q)
		} else if name := st.sc.Clients[q.callee].Name; !slices.Contains(st.reachableHosts, name) {
			st.reachableHosts, st.hasServices = append(st.reachableHosts, name), true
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
func (st *baseline) isOnRequest() bool { return st.sc.Service.FirstReachable }

// withNextRival returns the stage in which the second rival comes first.
func (st baseline) withNextRival() *baseline {
	st.rivals = slices.Concat(st.rivals[1:], st.rivals[:1])
	st.lateStarters = st.rivals
	return &st
}
