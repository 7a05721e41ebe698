package search

import (
	"cmp"
	"maps"
	"slices"

	"driftlock/clock"
	"driftlock/internal/job"
	"driftlock/sim/internal/coverage"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/internal/search/aim"
	"driftlock/sim/internal/search/margin"
	"driftlock/sim/internal/search/overrun"
	"driftlock/sim/scenario"
)

// A Config says which search to make. The zero value is a whole search.
type Config struct {
	Shard     job.Shard // the share of the aimed runs and of the random scenarios
	Seed      uint64    // decides the random scenarios, and which inputs the aimed search explores
	FirstSeed uint64    // see aim.Config
	IsShort   bool      // see aim.Config
	Sequences Sequences

	HasWorkers bool            // other processes search beside this one
	How        judge.How       // of the runs of Measure
	Observer   margin.Observer // may be nil

	// OnDraw, unless nil, is called before each random scenario. Where names it, as in "in scenario 7".
	OnDraw func(where string)
}

// A Search learns from each run which TTLs the code uses, and draws the next scenarios for those: what is harmless
// for a TTL of 10 s may break a lock of 30 s, and a run of 1 s shows nothing about either.
type Search struct {
	Coverage coverage.Coverage // of the runs so far

	// These never change.
	config   Config
	judge    judge.Judge // its account is that of Coverage
	space    space.Space
	settings space.Settings // of that space

	// Both are nil until the aimed search begins.
	lab   *lab
	aimed *aim.Strategy

	recovery recovery
	overruns overrun.Queue // that wait for a rerun with a rival
	freeCost int           // the part of the judge's cost that takes nothing from the budget
	calendar calendar
	scale    timeScale
	edges    edges
	firstRun *firstRun // nil before it

	upAt     *clock.Duration    // when the service listens without faults; nil until the first run
	reported map[string]bool    // the signatures of the failures that count no more
	spinsIn  string             // the first loop that has waited for the clock, or ""
	passed   *scenario.Scenario // the last random scenario that has passed, or nil
}

// New returns a search in a space. Code gets no faults that a lock need not withstand.
func New(j judge.Judge, sp space.Space, c Config) *Search {
	s := &Search{config: c, reported: map[string]bool{}, edges: edges{}}
	s.recovery = recovery{
		piles: map[string]bool{}, twinned: map[string]bool{}, suspected: map[string]bool{}, slow: map[*coverage.RecoveryCheck]int{},
	}
	sp = sp.WithRoles(j.Config().Products(), j.Config().Users)
	if j.HasWorkload() {
		sp = sp.Withstood().ForWorkload()
	}
	j.Account = &s.Coverage.Account
	s.judge = j.InSpace(sp)
	s.space, s.settings = sp, s.judge.SpaceSettings()
	s.scale = timeScale{settings: s.settings, hasWorkload: j.HasWorkload(), hasLockKeys: len(j.Config().LockKeys) > 0}
	s.Coverage.Withstood = j.HasWorkload() && !s.settings.LosesData
	return s
}

// Judge returns a judge for the search's space, whose runs are not a part of the search.
func (s *Search) Judge() judge.Judge { return s.judge.Experiment() }

// try makes an experiment whose failure does not count.
func (s *Search) try(sc scenario.Scenario) *outcome.Outcome {
	return s.Judge().Try(sc, judge.How{SparesTest: true})
}

// MarkReported lets the search pass over the failures with some signatures from now on.
func (s *Search) MarkReported(signatures ...string) {
	for _, signature := range signatures {
		s.reported[signature] = true
	}
}

// Reported returns the signatures that MarkReported has got.
func (s *Search) Reported() []string { return slices.Sorted(maps.Keys(s.reported)) }

// IsReported reports whether a failure has one of those signatures.
func (s *Search) IsReported(o *outcome.Outcome) bool { return s.reported[o.Signature()] }

type edges map[*outcome.Outcome]func(*history.History) bool

// Edge returns what the history of a smaller run must still show, if a holder and a rival cross at the edge of a lease
// in a failure of this search. For other failures it returns nil.
func (s *Search) Edge(o *outcome.Outcome) func(*history.History) bool { return s.edges[o] }

// isNewFailure settles a run whose reruns are done, and reports whether it needs a report of its own.
func (s *Search) isNewFailure(o *outcome.Outcome) bool { return s.judge.Settle(o) && !s.IsReported(o) }

// IsService reports whether the space is sim.Service.
func (s *Search) IsService() bool { return s.settings.IsService }

// Seed judges the scenario of a seed. It returns a failure, or adds the run to the coverage and returns nil.
func (s *Search) Seed(seed uint64) *outcome.Outcome {
	j := s.judge
	o := s.judgeSeed(j, seed)
	o = s.requireRecovery(o, true)
	switch {
	case !o.Failed():
		s.Coverage.Add(j.Test(), o)
		j.WarnOf(o)
		s.passed = new(o.Scenario)
		if s.aimed != nil {
			s.aimed.See(o)
		}
		s.noteOverruns(o)
		o = cmp.Or(s.challengeOverruns(func() bool { return true }), o)
		if !o.Failed() {
			o = cmp.Or(s.challengePromises(o), o)
		}
	case o.HasMismatchedTTL():
		s.Coverage.Mismatched++
	default:
		s.Coverage.Failed++
	}
	if s.isNewFailure(o) {
		return o
	}
	return nil
}

// judgeSeed draws the scenario of a seed, and judges it.
func (s *Search) judgeSeed(j judge.Judge, seed uint64) *outcome.Outcome {
	how := judge.How{NoLines: s.Coverage.Runs > 0} // the first run names the lines of errors, and a failure is run again
	return s.judgeFitted(j, func() scenario.Scenario {
		sc := s.Draw(space.Seeded(seed))
		if len(s.calendar.due) > 0 {
			sc.Date = s.calendar.startOfSeed(seed)
		}
		if len(s.Coverage.Repeat.Actions) > 0 && seed%aim.LongOneIn == 0 {
			sc.Inputs.Steps = s.config.Sequences.Mean
		}
		if sc.Service != nil && seed%earlyUsersOneIn == 1 {
			sc.Service.UpAt = 0
		}
		if add := j.Config().Suite.Draw; add != nil {
			add(&sc, seed^s.seedMask())
		}
		return sc
	}, judge.Drawn, how)
}

// FaultFree returns the run without faults from which the aimed search begins, ready for a report.
func (s *Search) FaultFree() *outcome.Outcome {
	return s.judgeFitted(s.Judge(), func() scenario.Scenario { return s.FaultFreeScenario(1, 2) }, judge.AsItIs, judge.How{})
}

// judgeFitted draws a scenario and judges it. If the code uses a new TTL, it does so again. A failure of the first run stays
// unless the second fails too, or the TTL may be its cause.
func (s *Search) judgeFitted(j judge.Judge, draw func() scenario.Scenario, scope judge.Scope, how judge.How) *outcome.Outcome {
	o := j.Rule(draw(), scope, how).Final
	s.compareWithFirst(o)
	isFinal := o.Failed() && !o.MayRerun()
	if isFinal || !j.HasWorkload() || !s.Learn(o) {
		return o
	}
	fitted := s.judgeFitted(j, draw, scope, how)
	if o.Failed() && !mayFailByScale(o) && (!fitted.Failed() || fitted.HasMismatchedTTL()) {
		j.Excuse(fitted, rules.MismatchedTTL)
		return o
	}
	return j.Supersede(o, fitted, rules.NewTTL)
}

// FaultFreeScenario returns a scenario with only what the space requires, and as near to so many machines as it allows.
func (s *Search) FaultFreeScenario(seed uint64, machines int64) scenario.Scenario {
	sc := s.Draw(aim.Calmest{Machines: machines})
	sc.Seed = seed
	return sc
}

// SimplestScenario returns the calmest scenario of a space as the test has written it, before any search fits it to the code.
func SimplestScenario(sp space.Space) scenario.Scenario {
	return space.Draw(sp, aim.Calmest{Machines: 1})
}

// Draw returns a scenario that fits the code.
func (s *Search) Draw(by space.Drawer) scenario.Scenario {
	sc := s.scale.outlasting(space.Draw(s.fitted(), by))
	sc.Until = max(sc.Until, min(sc.Until*s.stretch(), scenario.MaxSpan))
	if s.config.Sequences.IsAsked {
		sc.Inputs.Steps = s.config.Sequences.Mean
	}
	if sc.Service != nil {
		sc.Service.SpinsIn = s.spinsIn
		sc = s.withStartUp(sc)
	}
	return sc
}

// Sequences says how long the sequences of simtest.Repeat are, besides the usual short ones.
type Sequences struct {
	Mean    int  // 0: there are no others
	IsAsked bool // the user has set Mean, so all have it
}
