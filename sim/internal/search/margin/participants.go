package margin

import (
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/scenario"
)

// This file finds a baseline with as few machines as the holder needs. A client that takes no part starts only after the
// faults have ended, so a trial can make it the rival by moving its start, say to 9.95 s. A client that has to run from the
// beginning can only be moved by a pause, and a pause excuses an overlap.
//
// A user is a machine of simtest.Users, which sends requests to the clients. The examples have clients c1 to c3, and two users.

// The participants of a baseline are those whom the holder needs in order to get to its work.
type participants uint8

const (
	unknownParticipants participants = iota

	holderAlone // a background job: c1 runs, and c2, c3 and both users start late
	oneUser     // a handler: all clients and the first user run, and the request of the second user will bring the rival
	allUsers    // work that takes the requests of both users: c1 and the users run, and c2 and c3 start late
	allPeers    // an election, in which c1 needs the vote of c2 or c3: all machines run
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

// findBaseline tries ever more participants until the holder does the work, and returns nil if it never does. For a
// handler, seed 1 takes two runs, because c1 alone gets no request. It notes the result in spec, so seed 2 takes one run.
func (v *env) findBaseline(spec *baselineSpec) *baseline {
	choices := []participants{holderAlone, allPeers}
	if len(v.Options.Users) > 0 {
		choices = []participants{holderAlone, oneUser, allUsers, allPeers}
	}
	if spec.participants != unknownParticipants {
		choices = []participants{spec.participants}
	}
	for _, who := range choices {
		if b := v.baselineWith(who, spec); b != nil {
			spec.participants = who
			return v.withDriftAtGrant(b, *spec)
		}
	}
	return nil
}

// drawBaseline returns a scenario without faults, and with the worst clocks for a holder. With a drift of 0.5 %, the
// holder's clock is 0.5 % slow, and all others are 0.5 % fast.
func (v *env) drawBaseline(spec *baselineSpec, holder int) scenario.Scenario {
	sc := v.testbed.FaultFree(spec.clients, holder)
	sc.Seed = spec.seed
	return v.withDriftFrom(sc, spec.driftFrom)
}

// baselineWith makes a run with only some participants. It returns nil if the holder doesn't get to its work in that run.
func (v *env) baselineWith(who participants, spec *baselineSpec) *baseline {
	if who == allPeers {
		return v.baselineAmongPeers(spec)
	}
	holder := v.holderFor(who, spec)
	sc := v.drawBaseline(spec, holder).Clone()

	// A trial may start one of the lateStarters as the rival. The absent machines stay away in all trials.
	lateStarters, absent := target.Rivals(&sc, holder), users(&sc)
	switch who {
	case oneUser:
		lateStarters, absent, sc.Service.FirstReachable = absent[1:], nil, true
	case allUsers:
		absent = nil
	}
	run := v.try(v.Admit(sc, func(sc *scenario.Scenario) {
		start(sc, slices.Concat(lateStarters, absent), target.FaultsEnd(sc))

		// With a TTL of 10 s, the holder starts at 5 s in some seeds, so that a trial can let a rival ask before it.
		if (delaysRivals(spec.seed) || spec.startsLate) && who == holderAlone {
			sc.Clients[holder].Start += min(sc.Lock.TTL/2, target.FaultsEnd(sc)/8)
		}
	}))
	b := baselineOf(run, v.Work, holder)
	if b == nil {
		return nil
	}
	b.alone, b.lateStarters = true, lateStarters
	if !spec.cutsOffServices {
		b.keepServicesReachable()
	}
	return b
}

// holderFor returns the number of the holder. With AnyHolder and two clients, seeds 1, 2 and 3 take c1, c2 and c1.
func (v *env) holderFor(who participants, spec *baselineSpec) int {
	if who == oneUser { // the load balancer prefers the first client
		return 0
	}
	if spec.holder != AnyHolder {
		return spec.holder
	}
	clients := len(target.Rivals(new(v.drawBaseline(spec, 0)), 0)) + 1
	return int(spec.seed-1) % clients
}

// baselineAmongPeers lets the code choose the holder. The first run gives c1 the slow clock. If c3 wins the election in that
// run, a second run gives the slow clock to c3.
func (v *env) baselineAmongPeers(spec *baselineSpec) *baseline {
	run := v.try(v.drawBaseline(spec, 0), true)
	if run == nil {
		return nil
	}
	_, holder, _ := firstWork(run, v.Work, spec.holder)
	if holder == 0 {
		return baselineOf(run, v.Work, holder)
	}
	worst := v.drawBaseline(spec, holder)
	if b := baselineOf(v.try(worst, true), v.Work, holder); b != nil {
		return b
	}
	// With a slow clock the holder loses the election. So it keeps its fast clock until it asks for the lease.
	return v.withRatesFromGrant(baselineOf(run, v.Work, holder), worst)
}

// keepServicesReachable keeps the hosts in reach that the holder first calls when it already works. Take a holder that
// gets its lease from "locks" at 0, and uploads to "storage" from 1 s on. If a trial cut it off from both hosts, its upload
// would fail, and it would exit at 1 s instead of at its deadline of 9 s. Only the trials with cutsOffHosts do that, to see
// for how long the holder waits for an upload.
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

// start gives each of some machines the start time at its own index, or else the last time. With the times 9 s and 60 s,
// three machines start at 9 s, 60 s and 60 s.
func start(sc *scenario.Scenario, machines []int, times ...clock.Duration) {
	for n, i := range machines {
		sc.Clients[i].Start = times[min(n, len(times)-1)]
	}
}

// isOnRequest reports whether the holder works for the request of one user.
func (b *baseline) isOnRequest() bool { return b.sc.Service.FirstReachable }

// withNextRival returns the baseline in which the second rival comes first: c2, c3 becomes c3, c2.
func (b baseline) withNextRival() *baseline {
	b.rivals = slices.Concat(b.rivals[1:], b.rivals[:1])
	b.lateStarters = b.rivals
	return &b
}
