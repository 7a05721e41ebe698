package race

import (
	"cmp"

	"driftlock/clock"
	"driftlock/internal/job"
	"driftlock/sim/internal/base/prng"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/scenario"
)

// triesPerCandidate bounds the scripts of one candidate. Each has another example, fault or audit.
const triesPerCandidate = 8

// A Target is a call at which faults can be aimed, also after its run.
type Target interface {
	Allows(kind string) bool

	// Inject runs a scenario that is the same until the call, with a fault at it. The faults of the scenario go on until some
	// time. It returns the run, or nil if the space has no such scenario or the fault was not injected.
	Inject(sc scenario.Scenario, kind string, lasts, faultsEnd clock.Duration) *outcome.Outcome
}

// A Scripter writes and runs scripts, from the runs that it has seen.
type Scripter struct {
	Candidates []*Candidate

	shard      job.Shard
	random     prng.Stream
	code       codeIndex
	byID       map[uint64]*Candidate
	runs       [formCount]int
	tries      map[share]int
	leastTries int // that each share gets before any gets more

	staleFor clock.Duration // the longest that a variable of the model may be stale

	ttls         []clock.Duration
	longestDelay clock.Duration

	// stalls has how long an action goes on once a fault has hit its call. It is 0 if that waits for the end of a delay.
	stalls map[stall]clock.Duration
}

// A share is the candidates of one form at the calls of one action. Those of workers have the action "".
type share struct {
	form   form
	action string
}

type stall struct {
	line uint64
	kind string
}

func stallOf(sp *script) stall { return stall{sp.call.line, sp.kind} }

// New returns the search of a shard.
func New(seed uint64, shard job.Shard) *Scripter {
	return &Scripter{
		shard: shard, random: prng.NewStream(prng.Key(seed, prng.Choice, shard.Index, 1, 0)),
		code: newCodeIndex(), byID: map[uint64]*Candidate{}, stalls: map[stall]clock.Duration{}, tries: map[share]int{},
	}
}

func (s *Scripter) below(n int) int { return int(prng.Below(s.random.Next(), int64(n))) }

// A Budget says how far a search goes.
type Budget struct {
	Runs         int              // in all, also those of earlier calls of Run
	TTLs         []clock.Duration // that a script may wait out; at least one
	LongestDelay clock.Duration   // that correct code must withstand
	GoesOn       func() bool
}

// Run makes scripts until the budget ends, or each candidate has had all its tries. The forms get equal shares.
func (s *Scripter) Run(b Budget) {
	s.ttls, s.longestDelay = b.TTLs, b.LongestDelay
	s.leastTries = max(1, b.Runs/int(formCount)/(2*len(s.code.samples)+1)) // about half of the budget
	for b.GoesOn() {
		c := s.next(b.Runs)
		if c == nil {
			return
		}
		sp := cut(c.examples[c.Tries%len(c.examples)], s.ttls[s.below(len(s.ttls))])
		c.Tries++
		s.tries[c.share]++
		if s.write(c, sp) && b.GoesOn() {
			// The actions of an audit repair a stale copy, perhaps before any has read it. The test's final checks may see it.
			if !sp.isCopy || c.Tries%2 == 0 {
				s.audit(sp, c.turn+c.Tries)
			}
			r := s.play(c.form, sp)
			if r != nil {
				c.Injected++
			}
			if r != nil && sp.splitsTwin && sp.precedeTwin(r) && b.GoesOn() {
				s.play(c.form, sp)
			}
		}
	}
}

// next returns the candidate to try, or nil. It is of the form with the fewest runs, and has had the fewest tries.
func (s *Scripter) next(budget int) (best *Candidate) {
	ties := 0
	for _, c := range s.Candidates {
		if c.Tries >= triesPerCandidate || s.runs[c.form] >= (budget+int(formCount)-1)/int(formCount) {
			continue
		}
		switch order := s.compare(c, best); {
		case order < 0:
			best, ties = c, 1
		case order == 0:
			ties++
			if s.below(ties) == 0 { // gives each of the tied candidates the same chance
				best = c
			}
		}
	}
	return best
}

// compare orders two candidates, of which the second may be nil.
func (s *Scripter) compare(a, b *Candidate) int {
	if b == nil {
		return -1
	}
	return cmp.Or(cmp.Compare(s.runs[a.form], s.runs[b.form]), cmp.Compare(a.form, b.form),
		cmp.Compare(s.turnOf(a), s.turnOf(b)), cmp.Compare(s.cost(a), s.cost(b)))
}

// turnOf lets the untried candidates of an action that has not had its share come first. Otherwise a few actions with many
// calls would crowd out the others.
func (s *Scripter) turnOf(c *Candidate) int {
	if c.Tries == 0 && s.tries[c.share] < s.leastTries {
		return 0
	}
	return 1
}

// cost orders the next tries of the candidates of one form. Shards see many of the same, so each puts off those of the others.
// It does not leave them out, because no other shard may have seen them.
func (s *Scripter) cost(c *Candidate) int {
	cost := c.Tries
	if s.shard.Of > 1 && c.ID%s.shard.Of != s.shard.Index-1 {
		cost = 2*cost + 2
	}
	if !c.isLikely {
		cost = 3*cost + 2
	}
	return cost
}

// play runs a script. It returns nil unless its fault was injected.
func (s *Scripter) play(f form, sp *script) *outcome.Outcome {
	s.runs[f]++
	sc := sp.sc
	sc.Inputs = sp.inputs
	r := sp.call.target.Inject(sc, sp.kind, sp.lasts, sp.now+sp.ttl)
	if _, isKnown := s.stalls[stallOf(sp)]; !isKnown && f == single && r != nil {
		s.stalls[stallOf(sp)] = stallIn(r, sp)
	}
	return r
}

// measureStall holds a request for as long as it may, to see when its action gives up.
func (s *Scripter) measureStall(of *script) clock.Duration {
	sp := cut(of.example, of.ttl)
	sp.kind, sp.lasts, sp.now = of.kind, s.longestDelay, of.call.at+s.longestDelay
	s.stalls[stallOf(sp)] = 0
	if r := s.play(straggle, sp); r != nil {
		s.stalls[stallOf(sp)] = stallIn(r, sp)
	}
	return s.stalls[stallOf(sp)]
}

// stallIn returns how long the affected action of a script has gone on in its run. It is 0 if that has outlasted a delay.
func stallIn(r *outcome.Outcome, sp *script) clock.Duration {
	own, stall := sp.steps[sp.own], clock.Duration(0)
	for _, p := range r.Notes.Inputs.Played() {
		if sp.isOwned && p.Process.Name() == own.process && p.Began <= sp.call.at && !p.IsRunning() {
			stall = max(0, p.Ended-sp.call.at)
		}
	}
	if sp.lasts > 0 && stall >= sp.lasts {
		return 0
	}
	return stall
}
