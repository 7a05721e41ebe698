package judge

import (
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/internal/harness/aim"
	"driftlock/internal/model/event"
	"driftlock/internal/model/fault"
	"driftlock/internal/model/rules"
	"driftlock/internal/model/settings"
	"driftlock/internal/model/skew"
	"driftlock/redlock"
	"driftlock/sim/history"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
	"driftlock/sim/verdict"
)

// Coverage is what has happened in the scenarios of a test that passed.
type Coverage struct {
	Evidence
	Mismatched int         // scenarios that were not judged, because they were drawn for other TTLs
	Ledger     *aim.Ledger // nil without an aimed search

	rules        rules.Rules
	code         bool            // the clients ran code, not steps
	service      bool            // the scenarios were of sim.Service
	settings     *settings.Space // nil without a Search
	aimedRuns    int
	usesLock     bool // the code has called p.Lock
	differsAt    int  // the step at which two runs of one scenario did; 0: none
	lacksControl bool // the test should have had one, but its lock is not in Redis
	withstood    bool // faults that are too much for a lock were left out

	// These count scenarios.
	excused int // a stale write was excused, because servers lost fencing tokens
	waited  int // a client still waited for a lock at the end
	short   int // shorter than a TTL of the code
	drifted int // a clock ran fast or slow

	skew     clock.Duration // the largest
	timers   timers
	missing  []string     // classes that With asks for, and that no scenario has had
	accepted map[int]int  // runs with each known failure
	slow     slowRecovery // the slowest
	slowRuns int
	unjudged map[string]int // by check: runs in which it has not returned

	expired int            // leases that reached their deadline
	refused int            // writes that a resource refused
	struck  map[string]int // by class of faults: scenarios in which it struck a holder
}

// Add adds a run that has passed.
func (c *Coverage) Add(j *Judge, o *Outcome) {
	if c.struck == nil {
		c.struck = map[string]int{}
	}
	c.rules, c.code, c.service = j.rules, j.code, rules.Recovery.In(&o.Scenario)
	h, v := o.History, &o.Verdict
	evidence := j.Evidence(o)
	if c.marks() { // runs grow only until the first of them has got that far
		evidence.cutOff = 0
	}
	c.Merge(&evidence)
	c.excused += oneIf(!v.OK())
	c.drifted += oneIf(o.drifts())
	c.usesLock = c.usesLock || o.has(history.Wanted)
	c.addMissing(&o.Scenario)
	outlastsRun := func(ttl time.Duration) bool { return ttl > time.Duration(h.Scenario.Until) }
	c.short += oneIf(slices.ContainsFunc(v.TTLs, outlastsRun))
	c.addEvents(h)
	c.addAny(o)
	for _, l := range v.Leases {
		c.expired += oneIf(l.RanOut() && l.Deadline <= h.End)
	}
	for class := range struckHolders(h, v.Leases) {
		c.struck[class]++
	}
}

// AimedRuns returns how many runs the aimed search has made.
func (c *Coverage) AimedRuns() int { return c.aimedRuns }

// addAimed adds a run of the aimed search.
func (c *Coverage) addAimed(j *Judge, o *Outcome) {
	if o.History != nil {
		j.addWhatWorked(&c.Evidence, o)
	}
	c.aimedRuns++
	c.addAny(o)
}

// addAny adds what counts in random and in aimed runs.
func (c *Coverage) addAny(o *Outcome) {
	if c.accepted == nil {
		c.accepted, c.unjudged = map[int]int{}, map[string]int{}
	}
	c.refused += o.refused
	c.skew = max(c.skew, skew.Of(&o.Scenario))
	c.timers.add(o)
	for _, n := range slices.Compact(slices.Sorted(slices.Values(o.accepted))) {
		c.accepted[n]++
	}
	for _, check := range slices.Compact(slices.Sorted(slices.Values(o.notes.Unjudged))) {
		c.unjudged[check]++
	}
	if o.slow != nil {
		if c.slowRuns++; o.slow.enough > c.slow.enough {
			c.slow = *o.slow
		}
	}
}

// addMissing notes which of the classes that With asks for a random scenario has.
func (c *Coverage) addMissing(sc *scenario.Scenario) {
	if c.settings == nil || !c.code {
		return
	}
	lacks := c.settings.Missing(sc)
	if c.Runs == 1 {
		c.missing = lacks
	}
	c.missing = slices.DeleteFunc(c.missing, func(class string) bool { return !slices.Contains(lacks, class) })
}

func (c *Coverage) addEvents(h *history.History) {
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
		}
	}
	c.waited += oneIf(waiting > 0)
}

func refusedWrites(h *history.History) (n int) {
	for i := range h.All {
		e := &h.All[i]
		n += oneIf((e.Kind == history.Used || e.Kind == history.Stored) && e.Status != redlock.Done)
	}
	return n
}

// struckHolders returns the classes of faults that struck a client, its messages or a server while that client held
// a lock.
func struckHolders(h *history.History, leases []verdict.Lease) map[string]bool {
	sc, struck := &h.Scenario, map[string]bool{}
	clients, _ := sc.Machines()
	unused := event.UnusedServers(h)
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
		case onClient && f.Kind == fault.Crash:
			strikes("client-crash", f.On, from, to)
		case onClient:
			strikes(f.Kind, f.On, from, to)
		case !slices.Contains(unused, f.On):
			strikes("server-"+f.Kind, "", from, to)
		}
	}
	for _, cut := range sc.Network.Cuts {
		isUsed := func(name string) bool { return !slices.Contains(unused, name) }
		if !slices.ContainsFunc(cut.From, isUsed) || !slices.ContainsFunc(cut.To, isUsed) {
			continue
		}
		class, to := "partition", int64(cut.At+cut.For)
		if cut.For == 0 {
			class, to = "cut", scenario.Never
		}
		for _, machine := range cutOff(sc, cut) {
			strikes(class, machine, int64(cut.At), to)
		}
	}
	for i := range h.All {
		e := &h.All[i]
		if message := e.Kind == history.Sent || e.Kind == history.Answered; message && event.IsLost(e) {
			strikes("loss", clients[e.Client], e.At, e.At+1)
		}
	}
	return struck
}

// cutOff returns the machines that a cut parts from a server or a host.
func cutOff(sc *scenario.Scenario, cut network.Cut) []string {
	_, serving := sc.Machines()
	serving = append(serving, sc.Hosts()...)
	if slices.ContainsFunc(cut.To, func(name string) bool { return slices.Contains(serving, name) }) {
		return cut.From
	}
	return cut.To
}
