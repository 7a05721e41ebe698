package judge

import (
	"maps"
	"slices"

	"driftlock/internal/harness/aim"
	"driftlock/internal/model/event"
	"driftlock/internal/model/rules"
	"driftlock/sim/history"
	"driftlock/sim/node"
	"driftlock/sim/verdict"
)

// Evidence is what decides whether runs have shown anything. It has only sums, sets and extremes, so it can be merged
// in any order. The record of a sweep's shard stores the fields with a JSON name; the others need a workload, which
// the command line has not.
type Evidence struct {
	Runs   int `json:"runs"`
	Grants int `json:"grants"` // leases

	// Only a sweep counts these.
	Near     int `json:"near_deadline"`      // leases that were in use close to their deadline
	Timed    int `json:"timed"`              // grants with a known TTL and deadline
	CutShort int `json:"cut_short,omitzero"` // runs that ended before their first holder was done

	// These count runs.
	several   int // with more than one client
	contended int // two clients wanted the same lock
	usedRedis int // the code has sent something to a server
	cutOff    int // ended before the code's first write or critical section, and it tried to write afterwards

	reads, writes    int // of a resource
	sections, lasted int // critical sections, and those that took time
	commands         int // messages that the code has sent to Redis by itself
	requests         int // to other clients and hosts

	refusal     string          // an error of Acquire
	resources   map[string]bool // whether some run could judge the writes to each
	patterns    map[string]bool // of LockKeys: whether each matched a lease
	candidates  map[string]bool // some keys that were set as locks are
	correctness bool

	// Whether each of these ever worked. All runs count, also the aimed ones.
	hosts      map[string]bool
	addresses  map[string]bool
	worked     map[string]bool   // only in sim.Service: scripts, lock commands and addresses
	errors     map[string]string // one of each
	checks     map[string]bool   // of p.Eventually: whether each has ever returned
	unanswered string            // an address to which the code has sent an HTTP request in vain
	attempts   int               // runs in which the code tried to reach another machine
	exchanges  int               // and in which one has answered it in its protocol

	readsStore bool          // the test has a check of its own of one
	usedStore  string        // one that has answered a call
	calmExit   *Inconclusive // see noteCalmExit

	controls     int    // runs of the negative control
	noticed      string // how the test noticed in one of them
	controlError string // how one of them has failed for another reason
}

// maxCandidates is how many keys are remembered in order to suggest LockKeys.
const maxCandidates = 100

// Evidence returns that of one run.
func (j *Judge) Evidence(o *Outcome) Evidence {
	h, v := o.History, &o.Verdict
	e := Evidence{Runs: 1, Grants: len(v.Leases), several: oneIf(aim.HasRivals(&h.Scenario))}
	e.correctness, e.contended = j.rules.Correctness, oneIf(contended(h, v))
	e.usedRedis = oneIf(len(event.UnusedServers(h)) < len(h.Scenario.Nodes))
	e.readsStore = o.notes.ReadsStore
	e.addEvents(h, v)
	e.cutOff = oneIf(o.lateWrite && !e.marks())
	j.addWhatWorked(&e, o)
	for _, pattern := range j.rules.LockKeys {
		matches := func(l verdict.Lease) bool { return rules.Match(pattern, l.Key) }
		note(&e.patterns, pattern, slices.ContainsFunc(v.Leases, matches))
	}
	for i := 0; j.code && i < len(v.Blocks); i++ {
		note(&e.candidates, v.Blocks[i].Key, true)
	}
	return e
}

func (e *Evidence) addEvents(h *history.History, v *verdict.Verdict) {
	entered := map[event.Section]int64{}
	for i := range h.All {
		switch x := &h.All[i]; x.Kind {
		case history.Refused:
			e.refusal = h.Text(x.Note)
		case history.Sent:
			e.commands += oneIf(x.Op == node.OpCommand)
		case history.Requested:
			e.requests += oneIf(int(x.Node) != h.Scenario.PlaceOf(int(x.Client)))
		case history.Entered:
			e.sections++
			entered[event.SectionOf(x)] = x.At
		case history.Left:
			e.lasted += oneIf(x.At > entered[event.SectionOf(x)])
			delete(entered, event.SectionOf(x))
		case history.Looked:
			e.reads++
		case history.Stored:
			e.writes++
		case history.Used:
			e.writes++
			name := h.Text(event.Resource(x))
			note(&e.resources, name, !slices.Contains(v.Unjudged, name))
		}
	}
	e.lasted += len(entered) // until the end
}

// marks reports whether the code has a resource or a section.
func (e *Evidence) marks() bool { return e.writes+e.sections > 0 }

// locksElsewhere reports whether the clients dial only hosts or each other, so that the control cannot part them.
func (e *Evidence) locksElsewhere() bool { return e.usedRedis == 0 && e.requests > 0 }

// mayRestOnStore reports whether a store may be what keeps the clients apart: the test checks it, or Redis has had no lock.
func (e *Evidence) mayRestOnStore() bool {
	return e.usedStore != "" && (e.readsStore || len(e.candidates) == 0)
}

// Merge adds the evidence of other runs.
func (e *Evidence) Merge(other *Evidence) {
	e.Runs += other.Runs
	e.Grants += other.Grants
	e.Near += other.Near
	e.Timed += other.Timed
	e.CutShort += other.CutShort
	e.several += other.several
	e.contended += other.contended
	e.usedRedis += other.usedRedis
	e.usedStore, e.readsStore = max(e.usedStore, other.usedStore), e.readsStore || other.readsStore
	e.cutOff += other.cutOff
	e.reads += other.reads
	e.writes += other.writes
	e.sections += other.sections
	e.lasted += other.lasted
	e.commands += other.commands
	e.refusal = max(e.refusal, other.refusal)
	e.requests += other.requests
	e.correctness = e.correctness || other.correctness
	e.controls += other.controls
	e.noticed, e.controlError = max(e.noticed, other.noticed), max(e.controlError, other.controlError)
	for name, text := range other.errors {
		e.noteError(name, text)
	}
	e.unanswered = max(e.unanswered, other.unanswered)
	e.attempts += other.attempts
	e.exchanges += other.exchanges
	merge(&e.checks, other.checks)
	merge(&e.hosts, other.hosts)
	merge(&e.addresses, other.addresses)
	merge(&e.worked, other.worked)
	merge(&e.resources, other.resources)
	merge(&e.patterns, other.patterns)
	merge(&e.candidates, other.candidates)
	if len(e.candidates) > maxCandidates {
		for _, key := range slices.Sorted(maps.Keys(e.candidates))[maxCandidates:] {
			delete(e.candidates, key)
		}
	}
}

// note adds a name to a set, where it is true once any run has said so.
func note(set *map[string]bool, name string, is bool) {
	if *set == nil {
		*set = map[string]bool{}
	}
	(*set)[name] = (*set)[name] || is
}

func merge(set *map[string]bool, other map[string]bool) {
	for name, is := range other {
		note(set, name, is)
	}
}

// firstFalse returns the first name in a set of which no run has said so.
func firstFalse(set map[string]bool) (name string, found bool) {
	for _, name := range slices.Sorted(maps.Keys(set)) {
		if !set[name] {
			return name, true
		}
	}
	return "", false
}

func oneIf(b bool) int {
	if b {
		return 1
	}
	return 0
}

// contended reports whether a client held a lock that another client wanted in the same run.
func contended(h *history.History, v *verdict.Verdict) bool {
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
