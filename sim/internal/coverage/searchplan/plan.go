package searchplan

import (
	"fmt"
	"slices"

	"driftlock/sim/internal/outcome/target"
)

// A Plan lists all that a search has set out to do. What a pass says about the aimed search follows from it alone.
// A nil Plan is empty.
type Plan struct {
	Entries []*Entry `json:"entries,omitzero"`

	// StageHashes has a hash of what each stage has planned for all shards. Those of one search must agree, as far as they
	// have got.
	StageHashes []uint64 `json:"plans,omitzero"`

	Explored int `json:"explored,omitzero"` // fault-free runs with other inputs

	Lifted bool `json:"lifted,omitzero"` // the search has gone beyond its caps

	HasSkew bool `json:"skew_is_set,omitzero"` // its space has a Skew, which may end the drift within a lease
}

// An Entry is one target of a search.
type Entry struct {
	Subject Subject `json:"subject,omitzero"`
	Name    string  `json:"name,omitzero"`  // of the call with its line, of the machine, or of the work
	Fault   string  `json:"fault,omitzero"` // a kind of aimed fault, or a Fault constant; "" for Work, and for a call that gets none

	Call    uint64 `json:"call,omitzero"`    // of a Call: tells it from all others
	Renewal string `json:"renewal,omitzero"` // of Work: the request that renews its lease; "" for the grant

	// IsOnlyCutPoint is true for the grant of Work that makes no request which could renew its lease. Only the diagnosis of
	// the same process reads it.
	IsOnlyCutPoint bool `json:"-"`

	CameLate bool `json:"came_late,omitzero"` // of Work: only a random scenario has shown it

	// IsVariant is true for Work that is like earlier work, but has a similar or drawn name, another role, or other inputs.
	// MinMargin only warns if it has no margin.
	IsVariant bool `json:"namesake,omitzero"`

	// Variants is how many of them are beyond the cap. One Counted entry has that for a piece of work, whose first name it
	// bears.
	Variants int `json:"variants,omitzero"`

	State    State  `json:"state,omitzero"`
	Reason   Reason `json:"reason,omitzero"` // why it was skipped, or why a harmless renewal is Measured without a Margin
	Injected int    `json:"struck,omitzero"` // of a Call or a CallSite: the runs in which the fault was injected

	// Margin is that of measured Work. If it was skipped, there may be one that is known to be too large.
	Margin *Margin `json:"margin,omitzero"`
}

// A Subject is what an entry is about.
type Subject uint8

const (
	Call     Subject = iota + 1 // one fault at one call of one run
	Machine                     // one fault of a machine
	CallSite                    // one fault at a call site
	Work                        // the drift margin of marked work, after its grant or a renewal
	Race                        // a candidate of package race
)

// These are the faults of a Machine.
const (
	StepBack    = "step-back"
	StepAhead   = "step-ahead"
	Outage      = "outage"
	Split       = "split"      // of the peers, while one of them leads
	Refutation  = "refutation" // of the margin of some work
	LateRelease = "late-release"
	LateGrant   = "late-grant" // of a slot of a semaphore

	// These are disruptions, during which users keep acting.
	ServiceOutage = "service-outage"
	Deploy        = "deploy"
	QuickRestart  = "quick-restart" // of one peer
)

// These are the faults of a Race.
const (
	Conflict = "conflict" // a delay with a conflicting action inside
	Audited  = "audited"  // a fault that an audit follows
)

// OtherInputs stands for the faults at the calls that the exploration of inputs is to find.
const OtherInputs = "other-inputs"

// A State is how an entry has ended.
type State uint8

const (
	Pending State = iota
	Tried
	Measured
	Skipped
	Counted // of variants of Work: they are beyond the cap, or their measurement has shown nothing that matters
)

// A Reason says why an entry was skipped.
type Reason uint8

const (
	OK Reason = iota // the entry was tried or measured, or is pending

	OutOfTime
	Capped   // there are too many entries, and the others promise more
	RuledOut // the space has no such fault
	NotAsked // the test must ask for it, and has not
	NoRoom   // it has, but its length or an edit keeps the fault from this call
	Missed   // the call did not come again; of Work: a peer's late reply was not seen to hold up the holder
	TooDeep  // the call shows up only after as many aimed faults as a run may have

	// These are about Work.

	NoRivals        // the space has one client
	NoOutage        // it rules out the partition
	NoPause         // it rules out the pause that would push the work to its deadline
	NoFaultFreeWork // no client does it in the fault phase of a fault-free run
	NoRequest       // no request to another machine comes before it
	NoTrace         // a holder that is cut off shows no work
	NoRivalGetsIn   // not even after the longest outage
	NothingExcludes // a rival gets in at once
	Varies          // the least margin was seen with only one seed
	NoDeadline      // the holder works after any delay
	EndsEarly       // the work ends before the deadline that the renewal gives
	WaitsForUser    // a request of a user comes before it, and the search cannot make that come earlier

	BeyondSize   // a short search has made as many runs as it may
	Retries      // of Work: the holder counts from the reply to a retry that does not renew the lease
	OnSchedule   // of Work: the rival asks on a schedule, and no pause could move that to the end of the lease
	NeverExpires // of Work: no rival gets in, even when the lease is given an hour to run out
	NotByClient  // of Work: only users do it
	Diverted     // of Work: the rival takes other work of its kind, such as another slot of a semaphore
	Shared       // of Work: it is marked with CriticalUpTo
	DoneOnce     // of Work: it is brief, and no rival does it again
	OutOfRuns    // of Work: the measurement has spent its budget

	ReasonCount
)

// MayWorkLater reports whether a reason says that delays can let the holder work later than it was seen to.
func (r Reason) MayWorkLater() bool { return r == NoDeadline || r == Retries }

// Add appends an entry, and returns it.
func (plan *Plan) Add(e *Entry) *Entry {
	plan.Entries = append(plan.Entries, e)
	return e
}

// End ends an entry, unless its job has done so.
func (e *Entry) End(why Reason) {
	switch {
	case e.State != Pending:
	case why == OK:
		e.State = Tried
	default:
		e.State, e.Reason = Skipped, why
	}
}

// EndedBySize says that it was the size of the search that has ended it, and not time.
func (plan *Plan) EndedBySize() {
	for _, e := range plan.Where(func(e *Entry) bool { return e.Reason == OutOfTime }) {
		e.Reason = BeyondSize
	}
}

// Check returns an error if a search plan from a file is damaged.
func (plan *Plan) Check() error {
	for i, e := range plan.Where(func(*Entry) bool { return true }) {
		if e == nil {
			return fmt.Errorf("entry %d of the ledger is null", i+1)
		}
		if m := e.Margin; m != nil && (m.Holder < 0 || m.Holder >= len(m.In.Clients)) {
			return fmt.Errorf("the margin in entry %d of the ledger lacks its scenario or its holder", i+1)
		}
	}
	return nil
}

// Join adds the entries of another shard. Work that one has seen too late may have been measured in another.
func (plan *Plan) Join(other *Plan) {
	plan.Explored += other.Explored
	plan.Lifted = plan.Lifted || other.Lifted
	plan.HasSkew = plan.HasSkew || other.HasSkew
	if len(other.StageHashes) > len(plan.StageHashes) {
		plan.StageHashes = other.StageHashes
	}
	all := slices.Concat(plan.Entries, other.Entries)
	plan.Entries = slices.DeleteFunc(slices.Clone(all), func(e *Entry) bool {
		return e.CameLate && slices.ContainsFunc(all, func(planned *Entry) bool {
			return planned.Subject == Work && !planned.CameLate && planned.State != Counted &&
				target.NamePattern(planned.Name) == target.NamePattern(e.Name)
		})
	})
}

// Where returns the entries for which something holds.
func (plan *Plan) Where(holds func(*Entry) bool) []*Entry {
	if plan == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(plan.Entries), func(e *Entry) bool { return !holds(e) })
}

// Progress returns how many entries have been tried or measured, and how many will have been as far as is known.
func (plan *Plan) Progress() (done, all int) {
	pending := plan.Where(func(e *Entry) bool { return e.State == Pending })
	all = len(plan.Where(func(e *Entry) bool { return e.State != Skipped }))
	return all - len(pending), all
}

// Least returns the least margin of the entries in some states, or nil.
func (plan *Plan) Least(states ...State) (least *Margin) {
	for _, e := range plan.Where(func(e *Entry) bool { return e.Margin != nil && slices.Contains(states, e.State) }) {
		if least == nil || e.Margin.Is < least.Is {
			least = e.Margin
		}
	}
	return least
}

// Unmeasured returns the entries about work that have no margin.
func (plan *Plan) Unmeasured() []*Entry {
	return plan.Where(func(e *Entry) bool { return e.Subject == Work && e.State != Measured && e.State != Counted })
}

// CountedVariants returns at least how many variants have no margin of their own. Shards may have counted the same ones.
func (plan *Plan) CountedVariants() (sum int) {
	capped, tried := map[string]int{}, map[string]bool{}
	for _, e := range plan.Where(func(e *Entry) bool { return e.State == Counted && e.Renewal == "" }) {
		if e.Reason == Capped {
			capped[e.Name] = max(capped[e.Name], e.Variants)
		} else {
			tried[e.Name] = true
		}
	}
	for _, n := range capped {
		sum += n
	}
	return sum + len(tried)
}

// MaxDepth is how many aimed faults a run may have. Each further one multiplies the number of runs.
const MaxDepth = 2

// Depth returns how many aimed faults a run may have had. A search that has lifted its caps adds one.
func (plan *Plan) Depth() int {
	if plan != nil && plan.Lifted {
		return MaxDepth + 1
	}
	return MaxDepth
}
