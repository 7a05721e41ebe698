package simtest

import (
	"cmp"
	"slices"
	"time"

	"driftlock/internal/rules"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/history"
	"driftlock/sim/node"
	"driftlock/sim/scenario"
	"driftlock/sim/verdict"
)

// coverage is what has happened in the scenarios that passed.
type coverage struct {
	rules     rules.Rules
	code      bool // the clients ran code, not steps
	withstood bool // faults that are too much for a lock were left out

	// These count scenarios.
	passed    int
	unfit     int // not judged, because they were drawn for other TTLs
	excused   int // a stale write was excused, because servers lost fencing tokens
	several   int // with more than one client
	contended int // two clients wanted the same lock
	waited    int // a client still waited for a lock at the end
	short     int // shorter than a TTL of the code
	cutOff    int // ended before a write, when none had yet had a write or a critical section
	drifted   int // a clock ran fast or slow

	grants, expired  int // leases, and those that reached their deadline
	writes, refused  int // writes to a resource, and those that it refused
	sections, lasted int // critical sections, and those that took time
	commands         int // that the code has sent to Redis by itself

	refusal     string          // the last error of Acquire
	unknownDial string          // the error of a dial to an address that is not simulated
	struck      map[string]int  // by class of faults: scenarios in which it struck a holder
	resources   map[string]bool // whether some scenario could judge the writes to each
	patterns    map[string]bool // of LockKeys: those that matched a lease
	candidate   map[string]bool // some keys that were set as locks are
}

// maxCandidates is how many keys are remembered in order to suggest LockKeys.
const maxCandidates = 100

// add adds the last run of x.
func (c *coverage) add(x *trials) {
	if c.passed == 0 {
		c.struck, c.resources = map[string]int{}, map[string]bool{}
		c.patterns, c.candidate = map[string]bool{}, map[string]bool{}
	}
	c.rules, c.code = x.rules, x.code
	h, v := x.runner.History(), &x.verdict
	sc := &h.Scenario
	c.passed++
	c.unknownDial = cmp.Or(c.unknownDial, unknownDial(h))
	c.excused += oneIf(!v.OK())
	c.several += oneIf(len(sc.Clients) > 1)
	c.contended += oneIf(contended(h, v))
	c.drifted += oneIf(scenario.ClockBound{}.Including(sc).DriftPPM > 0)
	outlastsRun := func(ttl time.Duration) bool { return ttl > time.Duration(sc.Until) }
	c.short += oneIf(slices.ContainsFunc(v.TTLs, outlastsRun))
	c.addEvents(h, v)
	c.cutOff += oneIf(x.lateWrite.Load() && c.writes+c.sections == 0)
	c.addLeases(h, v)
	for class := range struckHolders(h, v.Leases) {
		c.struck[class]++
	}
}

func oneIf(b bool) int {
	if b {
		return 1
	}
	return 0
}

func (c *coverage) addEvents(h *sim.History, v *sim.Verdict) {
	type section struct {
		client, proc int16
		nth          uint32
	}
	entered := map[section]int64{}
	over := 0    // 1 when the run is over
	waiting := 0 // calls of Acquire that failed because the run ended
	for i := range h.All {
		switch e := &h.All[i]; e.Kind {
		case history.Over:
			over = 1
		case history.Wanted:
			waiting -= over
		case history.Refused:
			waiting += over
			c.refusal = h.Text(e.Note)
		case history.Sent:
			c.commands += oneIf(e.Op == node.OpCommand)
		case history.Entered:
			c.sections++
			entered[section{e.Client, e.Proc, e.Nth}] = e.At
		case history.Left:
			c.lasted += oneIf(e.At > entered[section{e.Client, e.Proc, e.Nth}])
			delete(entered, section{e.Client, e.Proc, e.Nth})
		case history.Used, history.Stored:
			c.writes++
			c.refused += oneIf(e.Status != redlock.Done)
			if name := h.Text(e.Note); e.Kind == history.Used {
				c.resources[name] = c.resources[name] || !slices.Contains(v.Unjudged, name)
			}
		}
	}
	c.lasted += len(entered) // until the end
	c.waited += oneIf(waiting > 0)
}

func (c *coverage) addLeases(h *sim.History, v *sim.Verdict) {
	c.grants += len(v.Leases)
	for _, l := range v.Leases {
		c.expired += oneIf(l.RanOut() && l.Deadline <= h.End)
		for _, pattern := range c.rules.LockKeys {
			c.patterns[pattern] = c.patterns[pattern] || rules.Match(pattern, l.Key)
		}
	}
	for i := range v.Blocks {
		if len(c.candidate) < maxCandidates {
			c.candidate[v.Blocks[i].Key] = true
		}
	}
}

// contended reports whether a client held a lock that another client wanted in the same run.
func contended(h *sim.History, v *sim.Verdict) bool {
	holder := map[string]string{}
	for _, l := range v.Leases {
		if other, held := holder[l.Key]; held && other != l.Client {
			return true
		}
		holder[l.Key] = l.Client
	}
	return slices.ContainsFunc(h.All, func(e history.Event) bool {
		if e.Kind != history.Executed || !node.Acquires(e.Op) || e.Client < 0 {
			return false
		}
		other, held := holder[h.Text(e.Key)]
		return held && other != h.Scenario.Clients[e.Client].Name
	})
}

// struckHolders returns the classes of faults that struck a client, its messages or a server while that client held
// a lock.
func struckHolders(h *sim.History, leases []verdict.Lease) map[string]bool {
	sc, struck := &h.Scenario, map[string]bool{}
	clients, _ := sc.Machines()
	strikes := func(class, client string, from, to int64) { // without a client, it strikes them all
		hit := func(l verdict.Lease) bool {
			return (client == "" || client == l.Client) && from <= min(l.TrustEnds, h.End) && l.Granted < to
		}
		if !struck[class] && slices.ContainsFunc(leases, hit) {
			struck[class] = true
		}
	}
	for _, f := range sc.Faults {
		from, to := int64(f.At), int64(f.At+max(f.For, 1))
		switch onClient := slices.Contains(clients, f.On); {
		case onClient && f.Kind == "crash":
			strikes("death", f.On, from, to)
		case onClient:
			strikes(f.Kind, f.On, from, to)
		default:
			strikes("server-"+f.Kind, "", from, to)
		}
	}
	for _, cut := range sc.Network.Cuts {
		class, to := "partition", int64(cut.At+cut.For)
		if cut.For == 0 {
			class, to = "cut", scenario.Never
		}
		for _, machine := range slices.Concat(cut.From, cut.To) {
			strikes(class, machine, int64(cut.At), to)
		}
	}
	for i := range h.All {
		e := &h.All[i]
		if message := e.Kind == history.Sent || e.Kind == history.Answered; message && e.Value == history.LostOnWay {
			strikes("loss", clients[e.Client], e.At, e.At+1)
		}
	}
	return struck
}
