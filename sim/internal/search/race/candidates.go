package race

import (
	"fmt"
	"slices"

	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/outcome"
)

// This file lists what may race in a run.

const (
	// examplesPerCandidate trades memory for the states in which a candidate is tried.
	examplesPerCandidate = 6

	// farthestRival is among how many later steps, or calls of a worker, a conflict is looked for. Those in between are replayed
	// inside the delay, so a far one rarely fits.
	farthestRival = 8
)

// A form is a kind of script. The package comment has them.
type form uint8

const (
	single form = iota
	inside
	straggle
	formCount
)

// A Candidate is a call with a fault or with a rival. Calls that look alike in several runs are one candidate.
type Candidate struct {
	Name       string // of the call, with its line
	ID         uint64 // the same in all shards
	IsConflict bool   // it has a rival, and not only a fault
	Tries      int    // the scripts that were written for it
	Injected   int    // those in which the fault was injected

	share
	kind     string // the fault of the form single
	examples []example
	turn     int // of the action with which its first audit begins

	// isLikely is true if it changes the order of two writes, or the fate of one. Such candidates get three tries for one of others.
	isLikely bool
}

// An example is a candidate in one run.
type example struct {
	*trace
	call   *call
	own    int   // the step of the call or, if it has none, the last to have begun before it
	rival  int   // a later step; if it equals own, the rival is a twin, a worker, or that step again
	worker *call // of the background, if that is the rival

	isOwned  bool
	isLikely bool
	isCopy   bool // the call is a worker's, and writes a copy of what the step has written
	score    int  // the higher, the sooner it is tried

	splitsTwin bool // the straggler is to arrive after its twin has read, and before that writes
}

// singleFaults leave work half done, or make the code repeat it. The first two also hit a read.
var singleFaults = []string{
	fault.LostReply, fault.ErrorReply, fault.CrashAfter, fault.LostRequest, fault.LateRequest, fault.LateCommit, DataLoss,
}

// DataLoss is a kind of fault that only scripts have: the Redis server crashes after a write, and comes back without its data.
const DataLoss = "data-loss"

// See notes the candidates of a run without faults, whose notes have the action of each call. TargetAt returns its nth call.
func (s *Scripter) See(r *outcome.Outcome, targetAt func(n int) Target) {
	if r.Notes.Inputs == nil {
		return
	}
	s.staleFor = max(s.staleFor, r.Notes.Model.Sum().StaleFor)
	t := s.code.traceOf(r)
	for i, own := range t.steps {
		for _, c := range own.calls {
			s.offerCall(targetAt, example{trace: t, call: c, own: i, rival: i, isOwned: true}, own)
		}
	}
	s.offerBackground(targetAt, t)
	t.dropCalls()
}

// offerCall offers all candidates at one call. Own is its step, or else the result of workerStep.
func (s *Scripter) offerCall(targetAt func(int) Target, at example, own *step) {
	c := at.call
	c.target = targetAt(c.n)
	at.score = -at.own / 4
	state := own.behaviour
	if !at.isOwned { // a worker's call is in a new state after another action
		state = hashOf(state, at.steps[at.own].behaviour)
	}
	writes := c.footprint.Writes()
	for i, kind := range singleFaults {
		if (writes || i < 2) && c.target.Allows(kind) {
			at.isLikely = writes && !c.isOfUser && c.succeeded && at.isOwned
			s.offer(single, kind, at, state)
		}
	}
	if at.isOwned && !c.isOfUser {
		s.offerTwins(at, own)
		s.offerWorkers(at, own)
	}
	if !at.isOwned {
		s.offerRepetition(at, own)
	}
	first := at.firstAfter(c.at)
	for rival := first; rival < min(len(at.steps), first+farthestRival); rival++ {
		if other := at.steps[rival]; other.conflicts(own.footprint) || own.isOpaque && other.lasted > 0 {
			at.rival, at.score = rival, -(rival-first)-at.own/8
			s.offerRival(at, own, other)
		}
	}
}

// offerTwins lets another process do the same. That may succeed only because the affected write is absent, so no run without
// faults shows the pair.
func (s *Scripter) offerTwins(at example, own *step) {
	if at.call.footprint.Writes() {
		at.isLikely = true
		s.offer(straggle, "", at, own.Name)
	}
	if at.isLikely = own.after(at.call).Writes(); at.isLikely {
		s.offer(inside, "", at, own.Name)
	}
	c := at.call
	isItsRead := func(earlier *call) bool { return earlier.at < c.at && earlier.footprint.Conflicts(c.footprint) }
	if c.footprint.Writes() && c.footprint[0].server != locks && slices.ContainsFunc(own.calls, isItsRead) {
		at.isLikely, at.splitsTwin, at.score = true, true, -at.firstAfter(c.at) // any other action may fence the straggler off
		s.offer(straggle, "", at, own.Name, at.splitsTwin)
	}
}

// offerRival holds up a call while a later step runs.
func (s *Scripter) offerRival(at example, own, rival *step) {
	const (
		sameID       = 2 * farthestRival // a far rival for the same order beats a near one for another
		otherProcess = 2                 // a process that takes over may lack the state that the action needs
	)
	c := at.call
	if shareAny(own.ids, rival.ids) {
		at.score += sameID
	}
	if c.footprint.Writes() {
		at.isLikely = !c.footprint.isToReplica() && own.Name != rival.Name &&
			c.footprint.overwrites(rival.footprint) && !own.after(c).overwrites(c.footprint)
		s.offer(straggle, "", at, own.context(), rival.behaviour)
	}
	if c.isOfUser {
		return
	}
	if rival.process != own.process {
		at.score += otherProcess
	}
	at.isLikely = own.after(c).overwrites(rival.footprint) || !at.isOwned
	s.offer(inside, "", at, own.context(), rival.behaviour)
}

// context tells apart the steps that make one call: an action by its name, and a worker's step by what it does.
func (s *step) context() string {
	if s.Name == "" {
		return fmt.Sprint(s.behaviour)
	}
	return s.Name
}

// after returns the footprint of the step's calls that follow one of them.
func (s *step) after(c *call) (f Footprint) {
	for _, later := range s.calls[slices.Index(s.calls, c)+1:] {
		if !later.footprint.isToReplica() {
			f = append(f, later.footprint...)
		}
	}
	return f
}

// offer keeps the best examples of a candidate, one from each run. Context tells apart the candidates of one call.
func (s *Scripter) offer(f form, kind string, ex example, context ...any) {
	id := hashOf(f, kind, ex.call.behaviour, context)
	c := s.byID[id]
	if c == nil {
		c = &Candidate{Name: ex.call.name, ID: id, IsConflict: f != single, share: share{form: f}, kind: kind, turn: s.below(1000)}
		if ex.isOwned {
			c.action = ex.steps[ex.own].Name
		}
		s.byID[id], s.Candidates = c, append(s.Candidates, c)
	}
	c.isLikely = c.isLikely || ex.isLikely
	if i := slices.IndexFunc(c.examples, func(e example) bool { return e.trace == ex.trace }); i >= 0 {
		if c.examples[i].score >= ex.score {
			return
		}
		c.examples = slices.Delete(c.examples, i, i+1)
	}
	c.examples = append(c.examples, ex)
	slices.SortStableFunc(c.examples, func(a, b example) int { return b.score - a.score })
	c.examples = c.examples[:min(len(c.examples), examplesPerCandidate)]
}
