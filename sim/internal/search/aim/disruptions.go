package aim

import (
	"maps"
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/base/savedinput"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/run/notes"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

// This file plans disruptions: what happens to every service in production. Its dependencies are down for a while, or its
// replicas are replaced. Users keep acting meanwhile, and each action runs again much later, to show what that has
// left behind. If the replicas talk to each other, each also restarts alone, so quickly that the others don't notice.
//
// Only this stage finds a replica that hands its unsaved batch to a peer which is shutting down too, or a peer that forgets
// a read lease in a crash: see TestEachStageFindsItsBug.

// maxDisruptionVariants is how often a disruption is repeated with another first action or another seed. Four disruptions
// with so many runs, one with a single run, and a run with probes for each of the five are 30 runs. The quick restarts of
// peers come on top.
const maxDisruptionVariants = 6

// A disruptionPlanner plans the disruptions, from what the runs without faults have shown about a service.
type disruptionPlanner struct {
	scope  *scope
	agenda *agenda
	runs   *runner

	base scenario.Scenario // with the longest TTL, and with pinned inputs; it has no clients until a run is seen

	actions map[int][]string              // the names of the actions of each sequence, by its number in base.Inputs.Drawn
	args    map[string][]savedinput.Value // by label: the values of the first action that has drawn it

	staleFor clock.Duration // the longest that a variable of the model may be stale

	callsReplicas, isCalledByReplicas map[string]bool // by the name of a machine
	isPeer                            map[string]bool // by the name of a replica: another replica calls it
	mayKeepSessions                   map[string]bool // by the name of a host: it is called in another protocol than HTTP/1
}

func newDisruptionPlanner(scope *scope, agenda *agenda, runs *runner) *disruptionPlanner {
	return &disruptionPlanner{
		scope: scope, agenda: agenda, runs: runs,
		callsReplicas: map[string]bool{}, isCalledByReplicas: map[string]bool{},
		isPeer: map[string]bool{}, mayKeepSessions: map[string]bool{},
	}
}

// A disruption is a timetable of faults and actions.
type disruption struct {
	cuts   []network.Cut
	faults []scenario.Fault
	rounds []clock.Duration // at each, every process begins to call all its actions; the last is much later than the faults
}

// see learns from a run without faults, in which all clients have started together.
func (d *disruptionPlanner) see(r *outcome.Outcome) {
	ttl := r.Scenario.Lock.TTL
	if isLonger := d.base.Lock.TTL < ttl && ttl <= clock.Duration(notes.LongestLease); isLonger || len(d.base.Clients) == 0 {
		d.setBase(r)
	}
	d.noteArgs(r)
	d.noteCallers(r)
	staleFor := r.Notes.Model.Sum().StaleFor
	if staleFor <= clock.Duration(notes.LongestLease) { // a longer wait makes a run slow
		d.staleFor = max(d.staleFor, staleFor)
	}
}

func (d *disruptionPlanner) setBase(r *outcome.Outcome) {
	d.base, d.actions = r.Scenario.Clone(), map[int][]string{}
	if r.Notes.Inputs == nil {
		return
	}
	d.base.Inputs = r.Notes.Inputs.Pinned(r.Scenario.Inputs)
	for _, step := range r.Notes.Inputs.Played() {
		d.actions[step.Sequence] = step.Names
	}
}

// noteArgs keeps one value for each label, so that all actions are about the same data. It keeps only the tape, because
// another action may have another generator for the label.
func (d *disruptionPlanner) noteArgs(r *outcome.Outcome) {
	for _, step := range r.Notes.Inputs.Finished() {
		own := map[string][]savedinput.Value{}
		for _, arg := range step.Drawn().Args {
			own[arg.Label] = append(own[arg.Label], savedinput.Value{Label: arg.Label, Tape: arg.Tape})
		}
		maps.Copy(own, d.args)
		d.args = own
	}
}

func (d *disruptionPlanner) noteCallers(r *outcome.Outcome) {
	for i := range r.History.Calls {
		c := &r.History.Calls[i]
		if !c.ToPeer {
			continue
		}
		from, to := &r.Scenario.Clients[c.Client], event.Callee(r.History, c)
		d.callsReplicas[from.Name] = d.callsReplicas[from.Name] || !to.Host
		d.isCalledByReplicas[to.Name] = d.isCalledByReplicas[to.Name] || !from.Host
		d.isPeer[to.Name] = d.isPeer[to.Name] || !from.Host && !to.Host && from.Name != to.Name
		d.mayKeepSessions[to.Name] = d.mayKeepSessions[to.Name] || c.Name == scenario.CallSend
	}
}

func replicasOf(sc *scenario.Scenario) (names []string) {
	for _, c := range sc.Clients {
		if !c.Host {
			names = append(names, c.Name)
		}
	}
	return names
}

// dependencies returns the Redis servers and the hosts, but for users and the gateways through which they reach the
// replicas.
func (d *disruptionPlanner) dependencies() []string {
	_, places := d.base.Machines()
	names := slices.Clone(places[:len(d.base.Nodes)])
	for _, c := range d.base.Clients {
		isGateway := d.callsReplicas[c.Name] && !d.isCalledByReplicas[c.Name]
		if c.Host && !c.User && !isGateway {
			names = append(names, c.Name)
		}
	}
	return names
}

// beat returns the short interval of a disruption: a second, unless the TTL is short.
func beat(ttl clock.Duration) clock.Duration { return min(clock.Duration(time.Second), ttl/10) }

// firstRound returns when the first actions begin.
func (d *disruptionPlanner) firstRound(ttl clock.Duration) clock.Duration {
	return d.base.Service.UpAt + beat(ttl)
}

// expiry returns a time after which keys have expired, and the model allows no stale value.
func (d *disruptionPlanner) expiry(ttl clock.Duration) clock.Duration {
	return (ttl+d.staleFor)*9/8 + 4*beat(ttl)
}

// outage cuts some replicas off from their dependencies, for longer than any lease.
func (d *disruptionPlanner) outage(replicas []string, refuses bool) func(ttl clock.Duration) disruption {
	const roundsInside = 8
	return func(ttl clock.Duration) disruption {
		from, lasts := d.base.Service.UpAt+ttl/2, target.OutlastingTTLs*ttl
		rounds := []clock.Duration{d.firstRound(ttl)}
		for i := range clock.Duration(roundsInside) { // in the first half, because failing actions are slow
			rounds = append(rounds, from+beat(ttl)+i*lasts/(2*roundsInside))
		}
		refusing := network.Cut{From: replicas, At: from, For: lasts, Refuse: true}
		dropping := network.Cut{From: replicas, At: from, For: lasts}
		for _, name := range d.dependencies() {
			if refuses && d.mayRefuse(name) {
				refusing.To = append(refusing.To, name)
			} else {
				dropping.To = append(dropping.To, name)
			}
		}
		cuts := slices.DeleteFunc([]network.Cut{refusing, dropping}, func(c network.Cut) bool { return len(c.To) == 0 })
		return disruption{cuts: cuts, rounds: append(rounds, from+2*lasts+d.expiry(ttl))}
	}
}

// mayRefuse reports whether requests to a dependency may be refused, rather than dropped. A refusal ends only the
// caller's end of a connection. A database would keep the session and its locks for good, which no client can prevent.
func (d *disruptionPlanner) mayRefuse(dependency string) bool {
	isThatStore := func(c scenario.Client) bool { return c.Name == dependency && c.Store != "" }
	return !d.mayKeepSessions[dependency] && !slices.ContainsFunc(d.base.Clients, isThatStore)
}

// deployAfterActions shuts all replicas down while the work of the first actions is in flight.
func (d *disruptionPlanner) deployAfterActions(ttl clock.Duration) disruption {
	first := d.firstRound(ttl)
	last := first + d.base.Service.Shutdown + d.expiry(ttl)
	return disruption{faults: d.deploy(first+beat(ttl)/20, beat(ttl)), rounds: []clock.Duration{first, last}}
}

// deployUnderRequests replaces replicas that have long been idle. Actions come as they start, and as they begin to listen.
func (d *disruptionPlanner) deployUnderRequests(ttl clock.Duration) disruption {
	first, service := d.firstRound(ttl), d.base.Service
	down := first + d.expiry(ttl)
	up := down + beat(ttl)
	listens := up + service.UpAt + beat(ttl)/20
	last := listens + service.Shutdown + d.expiry(ttl)
	return disruption{faults: d.deploy(down, up-down), rounds: []clock.Duration{first, up + 1, listens, last}}
}

func (d *disruptionPlanner) deploy(at, down clock.Duration) (faults []scenario.Fault) {
	for _, name := range replicasOf(&d.base) {
		faults = append(faults, scenario.Fault{Kind: fault.Shutdown, On: name, At: at, For: down})
	}
	return faults
}

// quickRestart crashes a peer in the middle of its work, and starts it again long before a lease that it has granted runs out.
// After a longer downtime, it would do no harm if the peer had forgotten its grants. The nth restart comes after 1.5 n TTLs.
func (d *disruptionPlanner) quickRestart(peer string, nth int) func(ttl clock.Duration) disruption {
	return func(ttl clock.Duration) disruption {
		// The microsecond keeps the crash off the instants at which the code's own timers fire.
		at := d.base.Service.UpAt + clock.Duration(nth)*ttl*3/2 + clock.Duration(time.Microsecond)
		crash := scenario.Fault{Kind: fault.Crash, On: peer, At: at, For: max(ttl/100, 1)}
		return disruption{faults: []scenario.Fault{crash}, rounds: []clock.Duration{at - beat(ttl), at + beat(ttl), at + 2*ttl}}
	}
}

// variants returns how many runs it takes until each action has come first with two seeds, up to the cap. The seed decides
// which replica the load balancer picks.
func (d *disruptionPlanner) variants() int {
	most := 0
	for _, names := range d.actions {
		most = max(most, len(names))
	}
	return min(max(2*most, 1), maxDisruptionVariants)
}

// inputs returns the pinned inputs for the rounds of the nth variant of a disruption.
func (d *disruptionPlanner) inputs(rounds []clock.Duration, nth int) savedinput.Inputs {
	var args []savedinput.Value // an action draws only those with its own labels
	for _, label := range slices.Sorted(maps.Keys(d.args)) {
		args = append(args, d.args[label]...)
	}
	all := d.base.Inputs.Clone()
	for i := range all.Drawn {
		sequence, names := &all.Drawn[i], d.actions[i]
		first := nth * len(names) / d.variants()
		sequence.Actions = nil
		for _, at := range rounds {
			for _, name := range slices.Concat(names[first:], names[:first]) {
				sequence.Actions = append(sequence.Actions, savedinput.Action{Name: name, Args: args, At: at})
			}
		}
	}
	return all
}

// planDisruptions plans the disruptions, once the runs without faults are made.
func (d *disruptionPlanner) planDisruptions() {
	if d.base.Service == nil {
		return
	}
	all := replicasOf(&d.base)
	if len(d.dependencies()) > 0 {
		d.planDisruption("all replicas", searchplan.ServiceOutage, d.variants(), d.outage(all, true))
		d.planDisruption("all replicas without refusals", searchplan.ServiceOutage, 1, d.outage(all, false))
	}
	if len(d.dependencies()) > 0 && len(all) > 1 {
		d.planDisruption(all[0], searchplan.ServiceOutage, d.variants(), d.outage(all[:1], true))
	}
	d.planDisruption("all replicas after actions", searchplan.Deploy, d.variants(), d.deployAfterActions)
	if len(d.actions) > 0 {
		d.planDisruption("all replicas under requests", searchplan.Deploy, d.variants(), d.deployUnderRequests)
	}
	const restartsOfEachPeer = 4
	for _, peer := range all {
		if !d.isPeer[peer] {
			continue
		}
		for nth := range restartsOfEachPeer {
			d.planDisruption(peer, searchplan.QuickRestart, 1, d.quickRestart(peer, nth+1))
		}
	}
}

// planDisruption plans a run for each variant of one disruption. No further fault or measurement follows from such a run.
func (d *disruptionPlanner) planDisruption(name, kind string, variants int, timetable func(ttl clock.Duration) disruption) {
	isAllowed := d.scope.settings.Allows("partition")
	switch kind {
	case searchplan.Deploy:
		isAllowed = d.scope.settings.Allows(fault.Shutdown) && d.scope.settings.Allows("restart")
	case searchplan.QuickRestart:
		isAllowed = d.scope.MayRestart(scenario.Client{Name: name})
	}
	if !isAllowed {
		d.agenda.add(&searchplan.Entry{Subject: searchplan.Machine, Name: name, Fault: kind}).End(searchplan.RuledOut)
		return
	}
	for nth := range variants {
		d.agenda.plan(&searchplan.Entry{Subject: searchplan.Machine, Name: name, Fault: kind}, priority{tier: disruptions}, func() searchplan.Reason {
			sc, ok := d.scenarioOf(timetable, nth)
			if !ok {
				return searchplan.NoRoom
			}
			sc.About = kind + " of " + name // so each disruption gets a run with probes
			d.runs.Try(sc)
			return searchplan.OK
		})
	}
}

// scenarioOf returns the nth variant of a disruption. If the run is too short, it tries a shorter timetable.
func (d *disruptionPlanner) scenarioOf(timetable func(ttl clock.Duration) disruption, nth int) (_ scenario.Scenario, ok bool) {
	base := d.base
	for _, ttl := range []clock.Duration{base.Lock.TTL, base.Lock.TTL / 3, base.Lock.TTL / 10} {
		t := timetable(ttl)
		end := slices.Max(t.rounds) + ttl
		sc := d.scope.settings.Lengthen(base, end)
		if target.FaultsEnd(&sc) < end {
			continue
		}
		return d.scope.Admit(sc, func(sc *scenario.Scenario) {
			sc.Seed += uint64(nth % 2)
			sc.Inputs = d.inputs(t.rounds, nth)
			sc.Faults = append(sc.Faults, t.faults...)
			sc.Network.Cuts = append(sc.Network.Cuts, t.cuts...)
		})
	}
	return base, false
}
