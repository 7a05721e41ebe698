package margin

import (
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/scenario"
)

// This file decides who takes part in a baseline. The fewer, the better a trial can move the rival.

// The participants of a baseline are those whom the holder needs in order to get to its work.
type participants uint8

const (
	unknownParticipants participants = iota
	holderAlone                      // it needs no other client and no user
	oneUser                          // it needs the request of one user
	allUsers                         // it needs all users
	allPeers                         // it needs other clients
)

// A baselineSpec says which baseline to look for.
type baselineSpec struct {
	seed         uint64
	clients      int64
	holder       int          // a client, or AnyHolder
	participants participants // that earlier seeds have shown

	// cutsOffServices is true if the holder also loses the hosts that it calls only during its work.
	cutsOffServices bool

	// startsLate is true once a rival has waited for its schedule. A holder whose wall clock is behind may be due right at
	// the start of a run, at a tick that no rival sees.
	startsLate bool

	// driftFrom is when the clocks begin to drift, if a Skew limits for how long they do. See withDriftAt.
	driftFrom clock.Duration
}

// findBaseline returns nil if no client does the work. It tries ever more participants, unless an earlier seed has
// shown which are needed.
func (v *env) findBaseline(c *baselineSpec) *baseline {
	options := []participants{holderAlone, allPeers}
	if len(v.Options.Users) > 0 {
		options = []participants{holderAlone, oneUser, allUsers, allPeers}
	}
	if c.participants != unknownParticipants {
		options = []participants{c.participants}
	}
	for _, f := range options {
		if b := v.baselineWith(f, c); b != nil {
			c.participants = f
			return v.withDriftAtGrant(b, *c)
		}
	}
	return nil
}

// drawBaseline returns a calm scenario with the worst clocks for a holder.
func (v *env) drawBaseline(c *baselineSpec, holder int) scenario.Scenario {
	sc := v.testbed.Calm(c.clients, holder)
	sc.Seed = c.seed
	return v.withDriftFrom(sc, c.driftFrom)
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
	lateStarters, absent := target.Rivals(&sc, holder), users(&sc)
	switch f {
	case oneUser:
		lateStarters, absent, sc.Service.FirstReachable = absent[1:], nil, true
	case allUsers:
		absent = nil
	}
	r := v.try(v.Admit(sc, func(sc *scenario.Scenario) {
		start(sc, slices.Concat(lateStarters, absent), target.FaultsEnd(sc))
		if (delaysRivals(c.seed) || c.startsLate) && f == holderAlone { // so that a rival can ask before the holder does
			sc.Clients[holder].Start += min(sc.Lock.TTL/2, target.FaultsEnd(sc)/8)
		}
	}))
	b := baselineOf(r, v.Work, holder)
	if b == nil {
		return nil
	}
	b.alone, b.lateStarters = true, lateStarters
	if !c.cutsOffServices {
		b.keepServicesReachable()
	}
	return b
}

func (v *env) baselineAmongPeers(c *baselineSpec) *baseline {
	r := v.try(v.drawBaseline(c, 0), true)
	if r == nil {
		return nil
	}
	_, holder, _ := firstWork(r, v.Work, c.holder)
	if holder == 0 {
		return baselineOf(r, v.Work, holder)
	}
	worst := v.drawBaseline(c, holder)
	if b := baselineOf(v.try(worst, true), v.Work, holder); b != nil {
		return b
	}
	// With a slow clock the holder loses the election. So it keeps its fast clock until it asks for the lease.
	return v.withRatesFromGrant(baselineOf(r, v.Work, holder), worst)
}

// keepServicesReachable keeps the hosts in reach that the holder first calls when it already works. They have not granted
// its lease, and work that can't reach them may give up long before its deadline.
func (b *baseline) keepServicesReachable() {
	grantors := b.answeredBy(b.workBegins + b.connectTime())
	isService := func(q request) bool {
		isGrantor := slices.ContainsFunc(grantors, func(g request) bool { return g.callee == q.callee && g.SentAt() < b.workBegins })
		return q.callee >= 0 && b.sc.Clients[q.callee].Host && !isGrantor
	}
	if _, voters := b.voters(); len(voters) > 0 { // a slow voter looks the same
		return
	}
	var kept []request
	for _, q := range b.requests {
		if !isService(q) {
			kept = append(kept, q)
		} else if name := b.sc.Clients[q.callee].Name; !slices.Contains(b.reachableHosts, name) {
			b.reachableHosts, b.hasServices = append(b.reachableHosts, name), true
		}
	}
	b.requests = kept
}

// users returns the numbers of the clients that are users.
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

// isOnRequest reports whether the holder works for the request of one user.
func (b *baseline) isOnRequest() bool { return b.sc.Service.FirstReachable }

// withNextRival returns the baseline in which the second rival comes first.
func (b baseline) withNextRival() *baseline {
	b.rivals = slices.Concat(b.rivals[1:], b.rivals[:1])
	b.lateStarters = b.rivals
	return &b
}
