package judge

import (
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/internal/model/event"
	"driftlock/internal/model/rules"
	"driftlock/sim/history"
	"driftlock/sim/scenario"
	"driftlock/sim/space"
	"driftlock/sim/verdict"
)

// A Search learns from each run which TTLs the code uses, and draws the next scenarios for those: what is harmless
// for a TTL of 10 s may break a lock of 30 s, and a run of 1 s shows nothing about either.
type Search struct {
	*Judge
	Coverage Coverage // of the scenarios that have passed

	ttls     []time.Duration // that the code has used so far
	usesLock bool            // the code has used p.Lock so far
}

const (
	maxTTLs      = 8                // how many are taken into account
	longestGuess = 10 * time.Minute // a key that lives longer is more likely a cache entry than a lock
)

// NewSearch returns a search in a space. Code gets no faults that a lock need not withstand.
func NewSearch(j *Judge, sp space.Space) *Search {
	s := &Search{Judge: j}
	j.space = &sp
	if j.code {
		sp = sp.Withstood().ForWorkload()
		s.Coverage.withstood = true
	}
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
	switch o := s.fitting(func() scenario.Scenario { return s.draw(space.Seeded(seed)) }, Drawn); {
	case !o.Failed():
		s.Coverage.Add(s.Judge, o)
	case o.HasMismatchedTTL():
		s.Coverage.Mismatched++
	default:
		return o
	}
	return nil
}

// fitting draws a scenario and judges it. If the code uses a new TTL, it does so again.
func (s *Search) fitting(draw func() scenario.Scenario, scope Scope) *Outcome {
	for {
		o := s.Judge.Judge(draw(), scope).Final
		final := o.Failed() && (!o.Shrinkable() || o.Failure == Exited)
		if final || !s.code || !s.Learn(o) {
			return o
		}
	}
}

// Learn notes what a run has shown about the code, and reports whether it had new TTLs.
func (s *Search) Learn(o *Outcome) bool {
	s.usesLock = s.usesLock || o.has(history.Wanted)
	ttls := lockTTLs(o.History, &o.Verdict)
	if len(ttls) == 0 && !s.usesLock && len(s.rules.LockKeys) == 0 {
		ttls = likelyTTLs(&o.Verdict)
	}
	known := len(s.ttls)
	for _, ttl := range ttls {
		// Beyond the limit, a TTL still counts if runs would be too short for it.
		if !slices.Contains(s.ttls, ttl) && (len(s.ttls) < maxTTLs || ttl/2 > slices.Max(s.ttls)) {
			s.ttls = append(s.ttls, ttl)
		}
	}
	return len(s.ttls) > known
}

// lockTTLs returns the TTLs of the locks that were held in a run.
func lockTTLs(h *history.History, v *verdict.Verdict) []time.Duration {
	held := map[string]bool{}
	for i := range v.Leases {
		held[v.Leases[i].Key] = true
	}
	used := map[time.Duration]bool{}
	for i := range h.All {
		switch e := &h.All[i]; {
		case e.Kind == history.Granted, e.Kind == history.Extended:
			used[event.TTL(e)] = true
		case e.Kind == history.Executed && held[h.Text(e.Key)]:
			used[event.KeyTTL(e)] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(v.TTLs), func(ttl time.Duration) bool { return !used[ttl] })
}

// likelyTTLs returns the TTLs of keys that were set as locks are, for code that has not named its lock. The guess
// decides only the time scale of the scenarios, never a verdict.
func likelyTTLs(v *verdict.Verdict) []time.Duration {
	short := slices.DeleteFunc(slices.Clone(v.TTLs), func(ttl time.Duration) bool { return ttl > longestGuess })
	if marksWork := len(v.Leases) > 0; marksWork && len(short) == 0 {
		return v.TTLs
	}
	return short
}

// fitted returns the space for the TTLs that the code has used so far.
func (s *Search) fitted() space.Space {
	if len(s.ttls) == 0 {
		return *s.space
	}
	return s.space.Fit(s.ttls...)
}

// calm returns a scenario with only what the space demands, and with as near to so many clients and servers as it allows.
func (s *Search) calm(seed uint64, machines int64) scenario.Scenario {
	sc := s.draw(calmest{machines})
	sc.Seed = seed
	return sc
}

// calmest is a Drawer that leaves out all it can.
type calmest struct{ machines int64 }

func (calmest) Int(_ string, low, _ int64) int64 { return low }
func (calmest) Keep(string) int64                { return 0 }

func (c calmest) Count(_ string, low, high int64) int64 { return min(max(c.machines, low), high) }

// draw returns a scenario that fits the code.
func (s *Search) draw(by space.Drawer) scenario.Scenario {
	sc := space.Draw(s.fitted(), by)
	sc.Until = max(sc.Until, min(sc.Until*s.stretch(), scenario.MaxSpan))
	return sc
}

// stretch returns how many times as long as drawn a run is. Work may take many TTLs, so the runs grow for as long
// as all of them end before its write.
func (s *Search) stretch() clock.Duration {
	const byChance, maxDoublings = 3, 6
	return 1 << min(max(s.Coverage.cutOff-byChance, 0), maxDoublings)
}
