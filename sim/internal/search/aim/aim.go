package aim

import (
	shards "driftlock/internal/job"
	"driftlock/sim/internal/base/savedinput"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/run/config"
	"driftlock/sim/internal/search/margin"
)

// This file connects the parts of the aimed search, and runs its jobs. The search begins with the runs without faults. Each
// planner looks at those, and adds its jobs to the agenda. A job may add further jobs: if a lost reply makes the code retry,
// the retry is a new call, which gets its own faults.

// A Config says what to search.
type Config struct {
	Space       space.Space
	Options     *config.Config  // of the test
	Shard       shards.Shard    // the zero value is the whole
	InputSeed   uint64          // decides which inputs are explored
	FirstSeed   uint64          // above 1, it decides the inputs of the first runs too
	MeanActions int             // the mean length of the long sequences of actions; 0: there are none
	IsShort     bool            // the Lab ends the search after some work, so the races come first, and are fewer
	OnMachines  bool            // goroutines can be preempted, and clocks tick
	OnlyMargin  bool            // measure the drift margin, and aim no other fault
	OfProperty  bool            // no fault goes beyond the space
	Observer    margin.Observer // may be nil

	// BeforeMargins, unless nil, is called once when the margins are next. Required margins come first, without a call.
	BeforeMargins func()
}

// A Strategy chooses the scenarios of one aimed search.
type Strategy struct {
	Plan searchplan.Plan

	scope       *scope
	agenda      *agenda
	runs        *runner
	scales      *scalePlanner
	disruptions *disruptionPlanner
	explorer    *explorer
	races       *racePlanner
	draws       *drawIndex
	work        *workIndex

	isPlanned bool // the first runs without faults are over
}

// New returns a search that has not begun.
func New(lab Lab, c Config) *Strategy {
	s := &Strategy{scope: newScope(c), scales: new(scalePlanner)}
	scope := s.scope
	s.Plan.HasSkew = scope.settings.Skew != nil
	agenda := &agenda{Plan: &s.Plan, dealer: dealer{shard: c.Shard, dealt: map[priority]uint64{}}}
	runs := &runner{Lab: lab, see: s.See}
	s.agenda, s.runs = agenda, runs

	code := new(codeTraits)
	baselines := &baselines{scope: scope, runs: runs, code: code}
	s.draws = &drawIndex{agenda: agenda, keys: map[target.CallID][]string{}}

	outages := &outagePlanner{scope: scope, agenda: agenda, runs: runs, code: code}
	calls := &callPlanner{scope: scope, agenda: agenda, draws: s.draws, outages: outages}
	calls.silences = newSilencePlanner(scope, agenda, runs)
	calls.trials = &faultTrials{scope: scope, runs: runs, draws: s.draws, afterPass: s.scales.planAfterFault}

	margins := &marginPlanner{scope: scope, agenda: agenda, runs: runs, code: code, baselines: baselines, scales: s.scales}
	peers := &peerPlanner{scope: scope, agenda: agenda, runs: runs, baselines: baselines, promised: map[string]bool{}}
	s.work = newWorkIndex(scope, agenda, s.draws, margins, peers)

	callSites := newCallSitePlanner(scope, agenda, runs)
	clockSteps := &clockStepPlanner{scope: scope, agenda: agenda, runs: runs, baselines: baselines}
	s.disruptions = newDisruptionPlanner(scope, agenda, runs)
	s.races = &racePlanner{scope: scope, agenda: agenda, runs: runs, scales: s.scales}
	*s.scales = scalePlanner{
		scope: scope, agenda: agenda, runs: runs, baselines: baselines, code: code, draws: s.draws, work: s.work,
		calls: calls, outages: outages, clockSteps: clockSteps, disruptions: s.disruptions, callSites: callSites,
	}
	s.explorer = &explorer{
		scope: scope, agenda: agenda, runs: runs, baselines: baselines, draws: s.draws,
		scales: s.scales, calls: calls, callSites: callSites, races: s.races,
	}
	return s
}

// Run makes the search, until the Lab ends it.
func (s *Strategy) Run() {
	s.agenda.inEachShard(s.runs, func() {
		s.scales.runWithoutFaults(s.scales.addScale(0))
		s.scales.seekHiddenWork(s.scales.all[0])
		if !s.scope.OnlyMargin {
			s.scales.planOtherScales()
			s.disruptions.planDisruptions()
		}
	})
	s.explorer.planExploration()
	s.isPlanned = true
	s.runJobs()
}

// Deepen goes on with what Run has left for lack of time or by a cap, and with one more fault in a run.
func (s *Strategy) Deepen() {
	s.agenda.planPostponed()
	s.runJobs()
}

func (s *Strategy) runJobs() {
	for len(s.agenda.pending) > 0 && s.runs.Status() == target.Searching {
		next := s.agenda.pending[0]
		if next.tier == margins && s.scope.BeforeMargins != nil {
			s.scope.BeforeMargins()
			s.scope.BeforeMargins = nil
			continue // the call may have ended the search
		}
		s.agenda.pending = s.agenda.pending[1:]
		if !next.isOthers {
			s.agenda.running = &next
			next.End(next.run())
			s.agenda.running = nil
			s.runs.HandOverFailures()
		}
	}
	for _, left := range s.agenda.pending {
		s.agenda.drop(left, searchplan.OutOfTime)
	}
	s.agenda.pending, s.agenda.isOver, s.scope.BeforeMargins = nil, true, nil
}

// OwesMargin reports whether the next run is for a margin that the test requires.
func (s *Strategy) OwesMargin() bool {
	isNext := len(s.agenda.pending) > 0 && s.agenda.pending[0].tier == requiredMargins
	isRunning := s.agenda.running != nil && s.agenda.running.tier == requiredMargins
	return s.scope.Options.MinMargin != nil && (!s.isPlanned || isNext || isRunning)
}

// IsMeasuring reports whether the run in flight is for a margin.
func (s *Strategy) IsMeasuring() bool {
	j := s.agenda.running
	return j != nil && (j.Subject == searchplan.Work || j.tier == margins || j.tier == requiredMargins)
}

// HasOwnSize reports whether the next run is of a tier whose size is fixed. Such a run takes nothing from the rest of
// the search.
func (s *Strategy) HasOwnSize() bool {
	next := s.agenda.running
	if next == nil && len(s.agenda.pending) > 0 {
		next = &s.agenda.pending[0]
	}
	isBeforeCalls := next != nil && requiredMargins < next.tier && next.tier < callsTogether
	stepsClock := next != nil && next.tier == clockSteps
	return s.races.isRacing || stepsClock || s.scope.IsShort && isBeforeCalls
}

// Parts returns how many searches of about the same size this one consists of: one for each time scale, and the exploration.
func (s *Strategy) Parts() int { return max(1, len(s.scales.all)) + min(s.agenda.Explored, 1) }

// InputsOfWork returns inputs with which all clients get to the nth kind of work, or the zero Inputs.
func (s *Strategy) InputsOfWork(nth int) savedinput.Inputs {
	if work := s.draws.work; nth < len(work) {
		return work[nth].inputs
	}
	return savedinput.Inputs{}
}

// See notes the new work of a run in the search plan. So work that only a fault or a random scenario brings to light is not
// left out in silence.
func (s *Strategy) See(r *outcome.Outcome) { s.work.see(r, false) }

// IsFirstName reports whether a name pattern is a piece of work, and no variant of one.
func (s *Strategy) IsFirstName(pattern string) bool {
	v := s.work.firstOf(pattern)
	return v != nil && !v.isOptional
}

// Marks reports whether a call stack is the one that marks a name pattern.
func (s *Strategy) Marks(stack uint64, pattern string) bool {
	v := s.work.firstOf(pattern)
	return v != nil && stack != 0 && v.Stack == stack
}

// InputsOfPattern returns inputs with which all clients get to the work of a name pattern, for which IsFirstName must hold.
func (s *Strategy) InputsOfPattern(pattern string) savedinput.Inputs {
	return s.work.firstOf(pattern).inputs
}
