package judge

import (
	"io"
	"time"

	"driftlock/internal/harness/aim"
	"driftlock/internal/job"
	"driftlock/internal/simdata/rules"
	"driftlock/internal/simdata/settings"
	"driftlock/sim/scenario"
	"driftlock/sim/space"
)

// A Search learns from each run which TTLs the code uses, and draws the next scenarios for those: what is harmless
// for a TTL of 10 s may break a lock of 30 s, and a run of 1 s shows nothing about either.
type Search struct {
	*Judge
	Coverage Coverage // of the scenarios that have passed

	// Shard is the part of the aimed search to make. The zero value is the whole.
	Shard job.Shard

	// InputSeed decides which inputs the aimed search explores.
	InputSeed uint64

	// Transcript, unless nil, gets a line for each trial of each measurement of a margin.
	Transcript io.Writer

	// FirstSeed and IsShort are as in aim.Config.
	FirstSeed uint64
	IsShort   bool

	// OnFailure, unless nil, is told of each failure of the aimed search, and reports whether that goes on. Reported has the
	// Signature of those that count no more.
	OnFailure func(*Outcome) (goesOn bool)
	Reported  map[string]bool

	lab *lab

	ttls     []time.Duration    // that the code has used so far
	usesLock bool               // the code has used p.Lock so far
	spinsIn  string             // the first loop that has waited for the clock
	passed   *scenario.Scenario // the last random one
}

const maxTTLs = 8 // how many are taken into account

// NewSearch returns a search in a space. Code gets no faults that a lock need not withstand.
func NewSearch(j *Judge, sp space.Space) *Search {
	s := &Search{Judge: j, Reported: map[string]bool{}}
	sp = settings.WithRoles(sp, j.rules.Products(), j.rules.Users).(space.Space)
	j.space = &sp
	if j.code {
		sp = sp.Withstood().ForWorkload()
		s.Coverage.Withstood = !settings.Of(sp).LosesData
	}
	j.settings, j.aimed = settings.Of(sp), nil
	s.Coverage.settings = &j.settings
	return s
}

// Has reports whether a rule holds in the space.
func (s *Search) Has(r rules.Rule) bool {
	sc := s.calm(0, 1)
	return r.In(&sc)
}

// Seed judges the scenario of a seed. It returns a failure, or adds the run to the coverage and returns nil.
func (s *Search) Seed(seed uint64) *Outcome {
	s.mode.NoLines = s.Coverage.Runs > 0 // the first run names the lines of errors, and a failure is run again
	defer func() { s.mode.NoLines = false }()
	defer s.countIn(&s.Coverage.FailedRuns)()
	o := s.judgeFitted(func() scenario.Scenario {
		sc := s.draw(space.Seeded(seed))
		if len(s.Coverage.Actions) > 0 && seed%aim.LongOneIn == 0 {
			sc.Inputs.Steps = s.Sequences.Mean
		}
		return sc
	}, Drawn)
	switch {
	case !o.Failed():
		s.Coverage.Add(s.Judge, o)
		s.passed = new(o.Scenario)
		if s.aimed != nil {
			s.aimed.See(o.run())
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

// Calm returns the run without faults from which the aimed search begins, ready for a report.
func (s *Search) Calm() *Outcome {
	return s.judgeFitted(func() scenario.Scenario { return s.calm(1, 2) }, AsItIs)
}

// judgeFitted draws a scenario and judges it. If the code uses a new TTL, it does so again. A failure of the first run stays
// unless the second fails too, or the TTL may be its cause.
func (s *Search) judgeFitted(draw func() scenario.Scenario, scope Scope) *Outcome {
	o := s.Judge.Judge(draw(), scope).Final
	isFinal := o.Failed() && (!o.Shrinkable() || o.Failure == Exited)
	if isFinal || !s.code || !s.Learn(o) {
		return o
	}
	fitted := s.judgeFitted(draw, scope)
	if o.Failed() && !o.mayFailByScale() && (!fitted.Failed() || fitted.HasMismatchedTTL()) {
		s.excuse(fitted, rules.MismatchedTTL)
		return o
	}
	return s.supersede(o, fitted, rules.NewTTL)
}

// calm returns a scenario with only what the space demands, and with as near to so many clients and servers as it allows.
func (s *Search) calm(seed uint64, machines int64) scenario.Scenario {
	sc := s.draw(aim.Calmest{Machines: machines})
	sc.Seed = seed
	return sc
}

// draw returns a scenario that fits the code.
func (s *Search) draw(by space.Drawer) scenario.Scenario {
	sc := space.Draw(s.fitted(), by)
	sc.Until = max(sc.Until, min(sc.Until*s.stretch(), scenario.MaxSpan))
	if s.Sequences.IsAsked {
		sc.Inputs.Steps = s.Sequences.Mean
	}
	if sc.Service != nil {
		sc.Service.SpinsIn = s.spinsIn
	}
	return sc
}
