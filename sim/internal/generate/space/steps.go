package space

import (
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/scenario"
)

// steps draws what the clients do, and for how long.
func (d *draft) steps() {
	d.sc.Until = d.until()
	d.sc.Grace = d.ttl + 1e9 // enough to release all locks
	if !d.sp.workload && d.has("fence", 3) {
		d.sc.Lock.Fencing = true
		d.sc.Resources = []scenario.ResourceConfig{{Name: "store", Fenced: d.withstood || d.happens("fenced", 4)}}
	}
	if !d.sp.workload && d.sp.retry == nil {
		d.sc.Lock.Retry = sharedBackoff(d.sc.Lock.Retry, len(d.sc.Clients))
	}
	// In some scenarios, the others ask again and again while the first lock is about to end.
	// If they get it too early, two clients hold it.
	uncovered, rush := max(d.ttl-d.trust, 8), d.happens("rush", 2)
	if rush && d.sp.variesLock && d.sp.retry == nil {
		d.sc.Lock.Retry = scenario.Retry{Tries: 16, Min: uncovered / 8, Max: max(uncovered/4, 1e3)}
	}
	for i := range d.sc.Clients {
		c := &d.sc.Clients[i]
		c.Repeat = int(d.Int(c.Name+".repeat", 1, 3))
		wait := pick(d, c.Name+".wait", 0, d.span(c.Name+".wait.for", 1, d.ttl))
		if rush {
			wait = d.ttl - d.span(c.Name+".rush", 0, min(2*uncovered, d.ttl))
		}
		if i > 0 && wait > 0 && !d.inTurn {
			c.Steps = []scenario.Step{{Do: "sleep", For: wait}}
		}
		c.Steps = append(c.Steps, d.use(c.Name)...)
	}
}

// until draws the length of the run.
func (d *draft) until() clock.Duration {
	if d.sp.length != nil {
		return *d.sp.length
	}
	until := 4 * d.ttl * clock.Duration(d.countedClients()+1)
	for _, ttl := range d.timeScales() {
		until = max(until, 2*min(clock.Duration(ttl), scenario.MaxSpan))
	}
	if d.sp.workload && d.happens("long", 1) {
		until = max(until, 60e9)
	}
	return min(until, scenario.MaxSpan/2)
}

// timeScales returns the TTLs of the code that a run must outlast. In a service, a TTL that the test has set replaces them.
func (d *draft) timeScales() []time.Duration {
	if d.sp.service && d.sp.ttl != 0 {
		return nil
	}
	return d.sp.asked
}

// dropSteps removes what the code of the clients decides by itself.
func (d *draft) dropSteps() {
	for i := range d.sc.Clients {
		d.sc.Clients[i].Steps, d.sc.Clients[i].Repeat = nil, 0
	}
	d.sc.Lock.Fencing = false
}

// use draws the steps of a client with one lock: it takes the lock, works, and mostly gives
// the lock back.
func (d *draft) use(client string) []scenario.Step {
	key := pick(d, client+".key", "k", "k", "k", "j")
	var writes, work, end []scenario.Step
	for _, r := range d.sc.Resources {
		writes = append(writes, scenario.Step{Do: "write", To: r.Name})
	}
	release := d.happens(client+".release", 5)
	if n := d.Int(client+".work", 0, 3); d.sp.isFaulty() && n == 2 {
		work = []scenario.Step{{Do: "watch", TTL: d.extensionTTL}}
		release = true // otherwise no other client would ever get the lock
	} else if d.sp.isFaulty() && n == 3 {
		part := scenario.Step{Do: "hold", Percent: int(d.Int(client+".extend", 30, 100))}
		work = []scenario.Step{part, {Do: "extend", TTL: d.extensionTTL}, part, {Do: "extend"}}
	}
	toTheEnd := scenario.Step{Do: "hold", Percent: 100}
	hold := pick(d, client+".hold", toTheEnd, toTheEnd, scenario.Step{Do: "hold", For: d.length(client)})
	if release {
		end = []scenario.Step{{Do: "release"}}
	}
	steps := slices.Concat([]scenario.Step{{Do: "acquire"}}, writes, work, []scenario.Step{hold}, writes, end)
	for i := range steps {
		steps[i].Key = key
	}
	return steps
}

// extras draws what some scenarios have besides: programs that end, a server with two names,
// or a time in which a client must get the lock.
func (d *draft) extras() {
	switch {
	case d.sp.jobs: // instead of other steps
		for i := range d.sc.Clients {
			c := &d.sc.Clients[i]
			c.Clock.Offset = d.span(c.Name+".ahead", 0, 4*clock.Duration(tick))
			c.Steps, c.Repeat = []scenario.Step{{Do: "tick", Key: "report", For: 20e6, Every: clock.Duration(tick)}}, 10
		}
	case d.has("exit", 1):
		for i := range d.sc.Clients {
			c := &d.sc.Clients[i]
			c.Steps = append(c.Steps, scenario.Step{Do: "exit"})
		}
	case !d.withstood && d.hasRoomForAlias() && d.has("alias", 1):
		of := d.node("alias")
		d.sc.Nodes = append(d.sc.Nodes, scenario.Node{Name: of + "-again", Alias: of})
		d.sc.Lock.Fencing = true // without it, a server that is asked twice does not grant twice
	case d.sp.isFaulty() && d.mayRequireProgress() && d.happens("live", 3):
		d.live()
	}
}

// hasRoomForAlias reports whether there is a server, and the scenario may have one more.
func (d *draft) hasRoomForAlias() bool {
	return len(d.sc.Nodes) > 0 && len(d.sc.Nodes) < scenario.MaxMachines
}

// mayRequireProgress reports whether live would leave alone all that the space has set.
func (d *draft) mayRequireProgress() bool {
	sp := &d.sp
	networkIsSet := sp.latency != nil || sp.loss != nil
	timingIsSet := sp.length != nil || sp.retry != nil && !sp.retry.Default || sp.pauses != nil
	return !sp.workload && d.shrinker == nil && !networkIsSet && !timingIsSet
}

// live appends a time in which all clients want the lock and one of them must get it: every
// fault is over or there to stay, and nothing happens by chance.
func (d *draft) live() {
	sc, from := d.sc, d.sc.Until+6*d.ttl
	sc.Live = &scenario.Live{From: from}
	sc.Network.QuietFrom, sc.Network.Rules = from, nil
	if !sc.Lock.Retry.Default {
		sc.Lock.Retry = scenario.Retry{Min: d.ttl / 8, Max: max(d.ttl/2, 2*sc.Lock.NodeTimeout, 4e6)}
	}
	bound, why := invariants.LiveBound(&sc, d.sp.asked)
	if why != "" || bound > int64(scenario.MaxSpan)/4 {
		return // too few servers are left, say
	}
	sc.Until = from + d.ttl + clock.Duration(bound)
	sc.Lock.Retry.Outage = sc.Until // no client gives up
	for i := range sc.Clients {
		c := &sc.Clients[i]
		c.Repeat = 1
		c.Steps = append(c.Steps, scenario.Step{Do: "sleep", For: from}, scenario.Step{Do: "acquire", Key: "k"}, scenario.Step{Do: "hold", Key: "k", Percent: 50})
	}
	d.sc = sc
}
