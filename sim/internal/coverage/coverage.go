package coverage

import (
	"cmp"
	"reflect"
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/internal/runtimehook"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/run/config"
	"driftlock/sim/internal/run/machine"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/scenario"
)

// A test can pass because its code is correct, or because its runs never reached anything that could fail. To tell the
// two apart, a Coverage sums up what happened in the runs that passed. Take three random scenarios:
//
//	1. c1 and c2 take the lock in turn, with exact clocks
//	2. c1's clock is slow, and its lease reaches its deadline
//	3. c2 is paused, and a resource refuses its late write
//
// The first adds only its Evidence, such as the grants. The second also raises Drifted and Expired, and the third raises
// Refused. The summary and the warnings of a pass are written from these sums. This file has the general counters, and
// passes each run on to the analyzers, which keep their own.

// Coverage is what has happened in the scenarios of a test that passed.
type Coverage struct {
	Evidence `join:"-"`
	analyzed

	Mismatched int              `json:"mismatched,omitzero"`      // scenarios that were not judged, because they were drawn for other TTLs
	Plan       *searchplan.Plan `json:"ledger,omitzero" join:"-"` // nil without an aimed search

	Setup `json:"setup" join:"-"`

	Aimed     int  `json:"aimed,omitzero"`     // runs
	Undrawn   int  `json:"undrawn,omitzero"`   // scenarios for which there was no time
	UsesLock  bool `json:"uses_lock,omitzero"` // the code has called p.Lock
	Withstood bool `json:"withstood,omitzero"` // faults that are too much for a lock were left out

	RivalReruns      int  `json:"rival_reruns,omitzero"`       // of runs in which work has outlasted its key
	LacksRivalReruns bool `json:"lacks_rival_reruns,omitzero"` // their limit, or time, has left some out

	Account `join:"-"`

	// These count scenarios.
	Failed  int `json:"failed,omitzero"`
	Excused int `json:"excused,omitzero"` // a stale write was excused, because servers lost fencing tokens
	Waited  int `json:"waited,omitzero"`  // a client still waited for a lock at the end
	Short   int `json:"short,omitzero"`   // shorter than a TTL of the code
	Drifted int `json:"drifted,omitzero"` // a clock ran fast or slow

	LockBroke int `json:"lock_broke,omitzero"` // random and aimed runs in which simtest.LockMayBreak has let the lock break

	Unpaused int `json:"unpaused,omitzero"` // random and aimed runs in which no machine was paused

	Overlaps event.ExcusedOverlaps `json:"excused_overlaps,omitzero"` // of random and aimed runs

	Skew   clock.Duration `json:"skew,omitzero"` // the largest of any scenario
	Timers timers         `json:"timers,omitzero" join:"-"`

	SeesWallClock bool `json:"sees_wall_clock,omitzero"` // the code has had the offset and the steps of its machine

	CallsWallClock bool `json:"calls_wall_clock,omitzero"` // see notes.Notes.ReadsWall

	Expired  int            `json:"expired,omitzero"` // leases that reached their deadline
	Refused  int            `json:"refused,omitzero"` // writes that a resource refused
	Injected map[string]int `json:"struck,omitzero"`  // by class of faults: scenarios in which it affected a holder

	// HasFewCases says that a property was asked for fewer than EnoughRuns cases, and has made fewer runs. Unlike Check, it
	// can't draw more, so nothing that may be missing by chance fails it.
	HasFewCases bool `json:"-" join:"-"`

	// onlyScenario is the scenario of a property whose runs have all had the same one, and otherwise nil. A property
	// has no shards, so no record needs it.
	onlyScenario *scenario.Scenario

	isFixed bool // the test has written each scenario, and has no property

	hasRunInSuite bool // Setup has that only after a random run, and a sweep of margins makes none

	// untimedTTL is a TTL of the code that a property's space doesn't know, or 0: see noteUntimedTTL.
	untimedTTL time.Duration
}

// A Test is what the coverage must know about the test in order to read its runs.
type Test struct {
	Config      *config.Config
	HasWorkload bool
	Space       *space.Settings // nil outside of a search
	DrawnFrom   *space.Settings // nil unless the scenario of a property is from simtest.Scenarios
	RequiresTTL bool            // long work is inconclusive unless that space has a TTL
	IsFixed     bool            // the test has written the scenario, and has no property
}

// anySpace returns the space of a search or of a property, or nil if that is not known.
func (t Test) anySpace() *space.Settings { return cmp.Or(t.Space, t.DrawnFrom) }

// A Setup is the part of a Test that a summary needs, in the form that a record stores.
type Setup struct {
	Code          bool              `json:"code,omitzero"`    // the clients ran code, not steps
	Service       bool              `json:"service,omitzero"` // the scenarios were of sim.Service
	OnMachines    bool              `json:"on_machines,omitzero"`
	OwnVariables  bool              `json:"own_variables,omitzero"`
	LacksSuspends bool              `json:"lacks_suspends,omitzero"`
	IsFaultFree   bool              `json:"calm,omitzero"`        // the space has no faults
	IsInSuite     bool              `json:"in_suite,omitzero"`    // see config.Suite
	LeaseAdvice   string            `json:"lease_cure,omitzero"`  // see config.Suite
	GuessedTTL    clock.Duration    `json:"guessed_ttl,omitzero"` // to which faults were scaled, if the space has no TTL
	HasSkew       bool              `json:"has_skew,omitzero"`    // that space has a Skew
	Known         []config.Accepted `json:"known,omitzero"`
	MinMargin     *clock.Duration   `json:"min_margin,omitzero"`
	Allowed       []string          `json:"allowed,omitzero"`    // commands that are not simulated
	Unprepared    []string          `json:"unprepared,omitzero"` // packages whose variables programs still share
	Registries    []string          `json:"registries,omitzero"` // packages whose variables they have had for themselves, unasked

	AllowedWarnings rules.Allowances `json:"allowed_warnings,omitzero"`
}

func (t Test) setup(sc *scenario.Scenario) Setup {
	r := t.Config
	s := Setup{Code: t.HasWorkload, Service: rules.IsService(sc), OnMachines: runtimehook.Enabled(), Known: r.Accepted, Allowed: r.Allowed}
	s.LacksSuspends = t.Space != nil && s.Service && !t.Space.Allows(fault.Suspend)
	s.IsFaultFree = t.Space != nil && t.Space.IsFaultFree
	if sp := t.anySpace(); sp != nil && !sp.HasTTL && !sp.IsFaultFree {
		s.GuessedTTL, s.HasSkew = sc.Lock.TTL, sp.Skew != nil
	}
	s.AllowedWarnings, s.IsInSuite = r.AllowedWarnings, r.Suite.IsSet
	s.LeaseAdvice = r.Suite.LeaseAdvice
	s.MinMargin = (*clock.Duration)(r.MinMargin)
	if own := r.Variables; own != nil {
		s.OwnVariables = true
		s.Unprepared, s.Registries = own.Unprepared(), own.Registries()
	}
	return s
}

func (s *Setup) allows(w Warning) bool { return s.AllowedWarnings.Cover(w.Name, w.About) }

// Add adds a run that has passed.
func (c *Coverage) Add(t Test, o *outcome.Outcome) {
	c.Setup = t.setup(&o.Scenario)
	h, v := o.History, &o.Verdict
	evidence := t.Evidence(o)
	if c.Marks.HasMarks() { // runs grow only until the first of them has got that far
		evidence.Marks.CutOff = 0
	}
	c.Merge(&evidence)
	c.Excused += oneIf(len(o.Accepted) == 0 && slices.ContainsFunc(v.Broken(), rules.LostTokens.Covers))
	c.Drifted += oneIf(o.Drifts())
	c.UsesLock = c.UsesLock || o.Has(history.Wanted)
	c.addScenario(t, &o.Scenario)
	outlastsRun := func(ttl time.Duration) bool { return ttl > time.Duration(h.Scenario.Until) }
	c.Short += oneIf(slices.ContainsFunc(v.TTLs, outlastsRun))
	c.noteUntimedTTL(t, o)
	c.Waited += oneIf(waitsAtEnd(h))
	c.addAny(run{Test: t, Outcome: o})
	for _, l := range v.Leases {
		c.Expired += oneIf(l.RanOut() && l.Deadline <= h.End)
	}
	for class := range faultsOnHolders(h, v.Leases) {
		addAt(&c.Injected, class, 1)
	}
}

// AddAimed adds a run of the aimed search.
func (c *Coverage) AddAimed(t Test, o *outcome.Outcome) {
	c.Aimed++
	r := run{t, o, true}
	if o.History != nil {
		c.observe(r)
	}
	c.addAny(r)
}

// addAny adds what counts in random and in aimed runs.
func (c *Coverage) addAny(r run) {
	for _, a := range analyzers {
		if a.add != nil {
			a.add(c, r)
		}
	}
	o := r.Outcome
	c.hasRunInSuite = r.Config.Suite.IsSet
	c.Refused += o.Refused
	c.LockBroke += oneIf(o.LockBroke)
	c.Unpaused += oneIf(o.History != nil && !hasPause(o.History))
	c.Overlaps.Add(o.Overlaps)
	c.Skew = max(c.Skew, machine.Skew(&o.Scenario))
	c.SeesWallClock = c.SeesWallClock || seesWallClock(o)
	c.CallsWallClock = c.CallsWallClock || o.Notes.ReadsWall
	c.Timers.add(o)
}

// hasPause reports whether a fault has stalled some machine in a run. The history's scenario includes the aimed faults.
func hasPause(h *history.History) bool {
	stalls := func(f scenario.Fault) bool { return fault.Of(f.Kind).Has(fault.Stalls) }
	return slices.ContainsFunc(h.Scenario.Faults, stalls)
}

// addScenario notes whether a property still runs the scenario of its first run.
func (c *Coverage) addScenario(t Test, sc *scenario.Scenario) {
	c.isFixed = t.IsFixed && (c.isFixed || c.Runs == 1)
	switch {
	case t.Space != nil: // a search gives each scenario another seed
	case c.Runs == 1:
		c.onlyScenario = new(sc.Clone())
	case c.onlyScenario != nil && !reflect.DeepEqual(c.onlyScenario, sc):
		c.onlyScenario = nil
	}
}

// waitsAtEnd reports whether a client still waited for a lock when the run ended.
func waitsAtEnd(h *history.History) bool {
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
	return waiting > 0
}

// mayLock reports whether the code has a lock, marks work that needs one, or uses a key as a lock does.
func (c *Coverage) mayLock() bool {
	if !c.Code {
		return true // without code, the clients run steps on our lock
	}
	usesKeyAsLock := c.Locks.Retaken > 0 || c.Control.Noticed != "" && len(c.Locks.Candidates) > 0
	return c.Grants > 0 || c.Marks.HasMarks() || usesKeyAsLock
}

// lacksContention reports whether no two clients have wanted the same lock. Nothing shows whether a fake has refused one.
func (c *Coverage) lacksContention() bool {
	return c.Grants > 0 && c.Locks.Contended == 0 && c.Traffic.FakeCalls == 0
}

// reachesNoDeadline reports whether each lease of p.Holds in the random scenarios has ended early.
func (c *Coverage) reachesNoDeadline() bool { return c.Locks.UsesHolds && c.Expired == 0 }

// onlySections reports whether all leases were critical sections, whose deadlines are not known.
func (c *Coverage) onlySections() bool {
	return c.Marks.Sections > 0 && c.Grants == c.Marks.Sections && c.Expired == 0
}

// isIdle reports whether the code has done nothing that the simulator sees.
func (c *Coverage) isIdle() bool {
	return !c.mayLock() && c.Traffic.Commands+c.Traffic.Requests+c.Traffic.FakeCalls+c.Marks.Reads == 0
}

// SeemsIdle reports whether a service has done nothing so far, has no goal, and was not seen to read its clock. Only a
// survey notes a call of time.Now.
func (c *Coverage) SeemsIdle() bool {
	hasGoals := len(c.Sometimes.Reached)+len(c.Assertions.Checks)+len(c.Repeat.Actions) > 0
	return c.Service && c.isIdle() && !hasGoals && !c.CallsWallClock
}
