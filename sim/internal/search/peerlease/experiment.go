package peerlease

import (
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/scenario"
)

// An experiment repeats a run up to a promise. It then isolates the holder, so that no renewal succeeds. From the holder's
// request on, the clocks are as wrong as the space allows. It may add one extra fault.
type experiment struct {
	promise
	extra       extraFault
	replyDelay  clock.Duration // how late the replies are, if extra is lateReplies
	exactClocks bool           // leave out the drift, for a comparison
	needsClocks bool           // without room for the worst clocks, there is no experiment
	serverSteps bool           // step a server's clock, even if the test has not said how far
}

// An extraFault exposes one common mistake in a lease protocol.
type extraFault uint8

const (
	noExtraFault  extraFault = iota
	lateReplies              // the holder counts its lease from the reply, and not from its request
	voterRestarts            // the voters keep their promises only in memory
	clockSteps               // the holder or a voter measures the lease on its wall clock
	numExtraFaults
)

// RandomScenario returns an experiment on a passing run of sim.Service. The run's seed chooses the promise and the extra
// fault. It reports false if the run has no promise, or if the space allows no partition.
func RandomScenario(sp space.Space, passed *outcome.Outcome) (scenario.Scenario, bool) {
	promises := promisesIn(passed)
	if len(promises) == 0 || !rules.IsService(&passed.Scenario) {
		return scenario.Scenario{}, false
	}
	random := space.Seeded(passed.Scenario.Seed)

	// Two draws favor the early promises, which give shorter reports.
	latest := random.Int("latest lapse", 0, int64(len(promises)-1))
	p := promises[random.Int("lapse", 0, latest)]

	x := experiment{
		promise: p,
		extra:   extraFault(random.Int("hardship", 0, int64(numExtraFaults-1))),
		// From 1/2 to 1/32 of the lease. A long delay may only make the request time out.
		replyDelay: p.length >> random.Int("delay", 1, 5),
	}
	if sc, ok := x.scenario(sp); ok {
		return sc, true
	}
	return experiment{promise: p}.scenario(sp)
}

// scenario returns the scenario of the experiment. It reports false if the space rules out the partition or the extra fault.
func (x experiment) scenario(sp space.Space) (scenario.Scenario, bool) {
	clocks := x.worstClocks(sp)
	asked := x.askedAt()                    // a voter may hold a request back, and the holder counts that time too
	isolatedFor := 2*x.length + clocks.Stop // long enough for the slowest clock to count a whole lease

	// Later faults of the original run would only hide the effect.
	d := draft{editor: target.NewEditor(sp), scenario: x.run.Scenario.Clone()}
	d.scenario.Faults = slices.DeleteFunc(d.scenario.Faults, func(f scenario.Fault) bool { return f.At >= asked })

	partition := target.Isolation(&d.scenario, x.holder, x.at, x.at+isolatedFor, nil)
	partition.OneWay = true // the replies to its last request must still reach the holder
	if !d.keep(d.editor.WithCuts(d.scenario, partition)) {
		return scenario.Scenario{}, false
	}

	// If the space has no room for worse clocks, the partition alone is still worth a run.
	hasClocks := d.keep(d.editor.Admit(d.scenario, func(sc *scenario.Scenario) {
		*sc = space.WithLeaseClocks(sp, *sc, clocks, x.holderName(), asked, x.at, x.at-asked+isolatedFor)
	}))
	if x.needsClocks && !hasClocks {
		return scenario.Scenario{}, false
	}

	ok := true
	switch x.extra {
	case lateReplies:
		ok = x.delayReplies(&d)
	case voterRestarts:
		ok = x.restartVoters(&d)
	case clockSteps:
		ok = x.stepClocks(&d) || clocks.Jump > 0 // a server's step is among the worst clocks already
	}
	return d.scenario, ok
}

// worstClocks returns the clock errors that shorten the lease the most.
func (x experiment) worstClocks(sp space.Space) space.LeaseClocks {
	clocks := space.LeaseClocksIn(sp, &x.run.Scenario)

	// A peer can use its monotonic clock, but a server expires leases by its wall clock. The steps of that clock count
	// towards the margin only if the test has said how large they are.
	_, serverVotes := x.voters()
	if serverVotes && (x.extra == clockSteps || x.serverSteps || sp.Settings().Step != nil) {
		clocks = clocks.WithServerSteps(sp, x.run.Scenario.Lock, x.length)
	}
	if x.exactClocks {
		clocks.Drift = 0
	}
	return clocks
}

// delayReplies delays the reply to each request for votes. It reports whether the space allowed any of that.
func (x experiment) delayReplies(d *draft) (ok bool) {
	for _, request := range x.voteRequests() {
		if d.keep(d.editor.WithAimed(d.scenario, &request, fault.LateReply, x.replyDelay)) {
			ok = true
		}
	}
	return ok
}

// restartVoters crashes and restarts each peer, early in its promise. It reports whether the space allowed any of that.
func (x experiment) restartVoters(d *draft) (ok bool) {
	moment := x.length / 40 // 100ms of a 4s lease
	peers, _ := x.voters()
	for _, i := range peers {
		peer := d.scenario.Clients[i]
		if !d.editor.MayRestart(peer) {
			continue
		}
		crash := scenario.Fault{Kind: fault.Crash, On: peer.Name, At: x.at + moment, For: moment}
		if d.keep(d.editor.WithFaults(d.scenario, crash)) {
			ok = true
		}
	}
	return ok
}

// stepClocks steps the wall clocks of the peers ahead by one lease, and that of the holder back by as much. It reports
// whether the space allowed the holder's step.
func (x experiment) stepClocks(d *draft) bool {
	peers, _ := x.voters()
	for _, i := range peers {
		d.keep(d.editor.WithStep(d.scenario, i, x.at, x.length))
	}
	return d.keep(d.editor.WithStep(d.scenario, x.holder, x.at, -x.length))
}

// A draft is a scenario under construction, which always stays inside the space.
type draft struct {
	editor   target.Editor
	scenario scenario.Scenario
}

// keep takes the results of a method of the editor, and adopts the edit if the space allows it.
func (d *draft) keep(edited scenario.Scenario, allowed bool) bool {
	if allowed {
		d.scenario = edited
	}
	return allowed
}
