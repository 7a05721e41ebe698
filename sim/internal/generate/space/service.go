package space

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/run/notes"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/node"
	"driftlock/sim/scenario"
)

// Service is documented in package sim.
func Service() Space {
	sp := Tame().ForWorkload().Nodes(1, 1).Clients(2, 3)
	sp = sp.Without(fault.Suspend).Without(fault.Rate).Without(fault.Silence)
	sp.name, sp.about = "service", "faults that end, and then a calm time in which a service must recover"
	sp.service, sp.classes = true, slices.Concat(classNames, serviceNames)
	sp.aimsSilence = true
	return sp
}

// SocketBuffers is documented in package sim.
func (sp Space) SocketBuffers(low, high int) Space {
	sp.socketBuffers = &[2]int{low, high}
	return sp
}

const usualSocketBuffer, largestSocketBuffer = 10 << 20, 1 << 30

func (sp *Space) checkSocketBuffers() error {
	if sizes := sp.socketBuffers; sizes != nil && (sizes[0] < 1 || sizes[0] > sizes[1] || sizes[1] > largestSocketBuffer) {
		return fmt.Errorf("socket buffers of %d to %d bytes: must be in order, and from 1 to %d", sizes[0], sizes[1], largestSocketBuffer)
	}
	return nil
}

// Recovery is documented in package sim.
func (sp Space) Recovery(d time.Duration) Space {
	sp.recovery = new(clock.Duration(d))
	return sp
}

// ShutdownGrace is documented in package sim.
func (sp Space) ShutdownGrace(d time.Duration) Space {
	sp.grace = new(clock.Duration(d))
	return sp
}

// Durable is documented in package sim.
func (sp Space) Durable() Space {
	sp.durable = true
	for _, class := range dataLosses { // Without would take back a With, which Check must refuse
		sp.without = including(sp.without, class)
	}
	return sp
}

// asksToLose reports whether a class makes a running server lose data, and With has added it to a service.
func (sp *Space) asksToLose(class string) bool {
	return losesData(class) && sp.service && sp.asks(class)
}

// dataLosses are the classes that make a running server lose data.
var dataLosses = []string{fault.Failover, fault.Evict, fault.Flush}

func losesData(class string) bool { return slices.Contains(dataLosses, class) }

// restartClass lets clients start again after a crash or a shutdown.
const restartClass = "restart"

// serviceClasses are those that only Service has.
var serviceClasses = []class{
	{restartClass, "clients start again", ""},
	{fault.Shutdown, "clients are shut down", "clients"},
	{fault.Reset, "connections are reset", "clients"},
	{fault.Loading, "servers load their data", "nodes"},
	{fault.ReadOnly, "servers take themselves for replicas", "nodes"},
	{fault.OOM, "servers have no memory left", "nodes"},
	{fault.LateCommit, "a database commits late", ""},
	{fault.Preempt, "a goroutine is preempted", ""},
	{fault.Tick, "readings of a clock differ within one instant", ""},
	{fault.Silence, "one connection stays silent forever", ""},
	{fault.StatementTimeout, "a statement of PostgreSQL times out, and its session lives on", ""},
}

var (
	serviceNames = namesOf(serviceClasses)
	allClasses   = slices.Concat(classes, serviceClasses)
)

// eighths returns in how many of 8 scenarios a class is. The three errors of a server are one sort of trouble.
func (c class) eighths() int64 {
	if fault.Of(c.name).Has(fault.Refuses) {
		return 1
	}
	return 3
}

// serviceTTL is the time scale of a service whose lock is not known.
const serviceTTL = clock.Duration(10 * time.Second)

func (sp *Space) checkService() error {
	own := slices.IndexFunc(sp.always, func(class string) bool { return slices.Contains(serviceNames, class) })
	switch {
	case sp.service:
		spans := cmp.Or(checkSpan("a recovery", sp.recovery, 1), checkSpan("a grace period", sp.grace, 1))
		return cmp.Or(spans, sp.checkSurvivors(), sp.checkSocketBuffers())
	case sp.socketBuffers != nil:
		return errors.New("only sim.Service() has SocketBuffers")
	case sp.survivors != nil:
		return errors.New("only sim.Service() has Survivors")
	case own >= 0:
		return fmt.Errorf("only sim.Service() has the class %q", sp.always[own])
	case sp.recovery != nil || sp.grace != nil:
		return errors.New("only sim.Service() has a Recovery and a ShutdownGrace")
	}
	return nil
}

// service adds the recovery period, and draws when the clients start.
func (d *draft) service() {
	ttls := append([]time.Duration{time.Duration(d.ttl), time.Duration(d.extensionTTL)}, d.timeScales()...)
	longest := clock.Duration(min(slices.Max(ttls), maxTTL))
	longestJob := longest // a job that is shut down may take as long as its own lease, whatever the TTL of the space
	for _, ttl := range d.sp.asked {
		if ttl <= notes.LongestLease {
			longestJob = max(longestJob, clock.Duration(ttl))
		}
	}
	s := scenario.Service{
		Recovery: *cmp.Or(d.sp.recovery, new(max(clock.Duration(time.Minute), 6*longest))),
		Shutdown: *cmp.Or(d.sp.grace, new(max(clock.Duration(30*time.Second), 3*longestJob))),
	}
	s.SocketBuffer, s.CloseResets = usualSocketBuffer, true
	if sizes := d.sp.socketBuffers; sizes != nil {
		s.SocketBuffer = int(d.Int("socket buffer", int64(sizes[0]), int64(sizes[1])))
	}
	if l := &d.sc.Lock; d.sp.timeouts == nil { // or a request that was lost would block its connection in the recovery period
		l.GiveUp = min(l.GiveUp, max(s.Recovery/8, clock.Duration(time.Millisecond)))
		l.NodeTimeout = min(l.NodeTimeout, l.GiveUp)
	}
	d.faultsEnd = d.sc.Until
	if d.sp.length == nil { // there must be room for a shutdown, and for the pauses that are set
		room := s.Shutdown
		if d.sp.pauses != nil {
			room = max(room, d.sp.pauses.high)
		}
		d.faultsEnd = max(d.faultsEnd, min(2*room, scenario.MaxSpan-s.Recovery))
	}
	d.sc.Service, d.sc.Until = &s, d.faultsEnd+s.Recovery
	for i := range d.sc.Clients {
		c := &d.sc.Clients[i]
		label := c.Name + ".start"
		start := pick(d, label, d.span(label+".soon", 0, d.ttl), 0, d.span(label+".later", 0, latestStartTTLs*d.ttl))
		c.Start = min(start, d.faultsEnd/2)
	}
}

// latestStartTTLs is within how many TTLs the clients of a service start, unless they do so in turn.
const latestStartTTLs = 3

// faultPhaseInstant draws when something happens to a service: at any time, and often while its clients start.
func (d *draft) faultPhaseInstant(label string) clock.Duration {
	anyTime, early := d.span(label+".any", 0, d.faultsEnd-1), d.span(label+".first", 0, min(2*d.ttl, d.faultsEnd-1))
	return pick(d, label+".when", anyTime, early)
}

// restart returns after how long a client starts again, or 0.
func (d *draft) restart(label string, after clock.Duration) clock.Duration {
	if !d.sp.service || !d.sp.allows(restartClass) {
		return 0
	}
	if d.sp.allRestart() || d.happens(label+".restart", 5) {
		return after
	}
	return 0
}

// anyMessage draws what happens to the first request of a client after some time.
func (d *draft) anyMessage(label string) scenario.Aimed {
	a := scenario.Aimed{On: d.client(label), From: d.instant(label)}
	kinds := []scenario.AimedKind{scenario.LateRequest, scenario.LostRequest, scenario.LostReply}
	if a.Kind = kinds[d.Int(label+".what", 0, 2)]; a.Kind == scenario.LateRequest {
		a.For = d.length(label)
	}
	return a
}

// keepData makes the servers durable.
func (d *draft) keepData() {
	for i := range d.sc.Nodes {
		d.sc.Nodes[i].Persistence, d.sc.Nodes[i].Quarantine = node.Always, 0
	}
	for i := range d.sc.Faults {
		if f := &d.sc.Faults[i]; f.Kind == fault.Crash {
			f.By = 0
		}
	}
}

// endFaults makes all faults end before the recovery period, and spares clients if too few would be left.
func (d *draft) endFaults() {
	sc := &d.sc
	for i := range sc.Faults {
		f := &sc.Faults[i]
		if lasts := d.faultsEnd - lingers(sc, f) - f.At; lasts < f.For { // it comes earlier, or else is shorter
			f.At = max(0, f.At+lasts-f.For)
			f.For = max(1, min(f.For, d.faultsEnd-lingers(sc, f)))
		}
	}
	for i := range sc.Network.Cuts {
		if c := &sc.Network.Cuts[i]; c.For == 0 || c.At+c.For > d.faultsEnd {
			c.For = d.faultsEnd - c.At
		}
	}
	sc.Faults = slices.DeleteFunc(sc.Faults, func(f scenario.Fault) bool { return outlastsFaultPhase(sc, &f) })
	d.spareSurvivors()
}

// lingers returns how much longer than For a fault may keep its machine away.
func lingers(sc *scenario.Scenario, f *scenario.Fault) clock.Duration {
	if f.Kind == fault.Shutdown && f.For > 0 { // the program starts again only after it has returned
		return sc.Service.Shutdown
	}
	for _, n := range sc.Nodes {
		if n.Name == f.On && f.Kind == fault.Crash {
			return max(0, n.Quarantine*5/4-f.For) // on a clock that may be slow
		}
	}
	return 0
}

// outlastsFaultPhase reports whether a fault reaches into the recovery period, other than by a client that stays down.
func outlastsFaultPhase(sc *scenario.Scenario, f *scenario.Fault) bool {
	return int64(f.At+f.For+lingers(sc, f)) > rules.RecoveryFrom(sc) || staysDown(f) && (isServer(sc, f.On) || isHost(sc, f.On))
}
