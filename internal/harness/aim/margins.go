package aim

import (
	"fmt"

	"driftlock/clock"
	"driftlock/internal/harness/ledger"
	"driftlock/internal/harness/margin"
	"driftlock/internal/harness/target"
	"driftlock/internal/model/drawn"
	"driftlock/internal/model/rules"
	"driftlock/internal/model/settings"
	"driftlock/sim/history"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
	"driftlock/sim/space"
)

// This file plans the measurements of drift margins, which package margin makes.

// MaxPieces is how many pieces of work are measured.
const MaxPieces = 12

// planMargin plans the measurement of a piece of work with each of the worst clocks.
func (s *Search) planMargin(p target.WorkKind, holder int, isNamesake bool) {
	e := ledger.Entry{Subject: ledger.Work, Name: p.Name, CameLate: s.isOver, IsNamesake: isNamesake}
	switch {
	case s.isOver && s.lab.Status() == target.Late:
		s.add(&e).End(ledger.OutOfTime)
	case s.isOver:
		s.add(&e).End(ledger.NoCalmWork)
	case !target.HasRivals(new(s.together())):
		s.add(&e).End(ledger.NoRivals)
	case (len(s.work.families) > MaxPieces || isNamesake && len(s.work.kinds) > MaxPieces) && !s.Lifted:
		s.postpone(&e, ledger.Capped, func() { s.planMargin(p, holder, isNamesake) })
	default:
		order := priority{tier: s.marginTier()}
		if p.IsSibling {
			order.rank++
		}
		for _, clocks := range s.worstClocks() {
			entry := new(e)
			s.plan(entry, order, func() ledger.Reason { return s.measure(entry, p, holder, clocks) })
		}
	}
}

func (s *Search) marginTier() tier {
	if s.Rules.MinMargin != nil {
		return demandedMargins
	}
	return margins
}

// worstClocks returns the clocks under which a lease may be the shortest. With a Skew, a clock can't both start at the
// limit and drift on.
func (s *Search) worstClocks() []func(holder string) settings.Clocks {
	if s.settings.Skew != nil {
		return []func(string) settings.Clocks{
			func(holder string) settings.Clocks { return settings.Clocks{Slow: holder, Ahead: holder} },
			func(holder string) settings.Clocks { return settings.Clocks{Behind: holder} },
		}
	}
	return []func(string) settings.Clocks{
		func(holder string) settings.Clocks { return settings.Clocks{Slow: holder, Behind: holder} },
	}
}

// withoutLatency returns a scenario in which messages take next to no time, unless the space fixes their latency, or the
// code would then retry so often that a run takes long.
func (s *Search) withoutLatency(sc scenario.Scenario) scenario.Scenario {
	quick := sc
	for _, path := range []*network.Path{&quick.Network.Request, &quick.Network.Reply} {
		path.Delay = network.Delay{Min: min(path.Delay.Min, ledger.MeasuringLatency)}
	}
	if s.isBusy || !space.Contains(s.Space, quick, sc) {
		return sc
	}
	return quick
}

// measure ends the entry about the grant of some work, adds those about its renewals, and plans what follows from them.
func (s *Search) measure(grant *ledger.Entry, kind target.WorkKind, holder int, clocks func(holder string) settings.Clocks) ledger.Reason {
	result := margin.Measure(marginRunner{s, clocks, s.inputsOf(kind)}, margin.Config{
		Space: s.Space, Rules: s.Rules, OnlyMargin: s.OnlyMargin,
		Work: kind, Holder: holder, Clients: s.clientsFor(kind), HasRoles: s.hasRoles(kind),
		TTLs: s.lab.TTLs(), LongTTLs: s.longTTLs, LongestRenewed: s.longestRenewed(),
	})
	grant.State, grant.Reason, grant.Margin = result.Grant.State, result.Grant.Reason, result.Grant.Margin
	own := []*ledger.Entry{grant}
	for _, renewal := range result.Renewals {
		renewal.IsNamesake = grant.IsNamesake
		own = append(own, s.add(renewal))
	}
	s.planFollowUps(result.FollowUps)
	s.hasAcceptedOverlap = s.hasAcceptedOverlap || result.HasAcceptedOverlap
	if !s.dropRedundantSample(kind, own) && !s.dropUnmeasuredSibling(kind, own) {
		s.planRefutation(kind, result)
	}
	return ledger.NotSkipped
}

func (s *Search) planFollowUps(list []margin.FollowUp) {
	for _, f := range list {
		if f.Run == nil {
			s.add(f.Entry)
			continue
		}
		s.planWithin(!f.IsBeyondCap, f.Entry, priority{tier: edges}, func() ledger.Reason {
			why, more := f.Run()
			s.planFollowUps(more)
			return why
		})
	}
}

// planRefutation plans the refuter for a margin that the test demands, or that is negative without a violation. Deepen runs
// it for each margin, with the seed of the search.
func (s *Search) planRefutation(kind target.WorkKind, result margin.Result) {
	if result.Refute == nil {
		return
	}
	plan := func(t tier, seed uint64) {
		e := &ledger.Entry{Subject: ledger.Machine, Name: fmt.Sprintf("the margin of %q", kind.Name), Fault: ledger.Refutation}
		s.plan(e, priority{tier: t, rank: 1}, func() ledger.Reason { return result.Refute(seed) })
	}
	s.later = append(s.later, postponed{plan: func() { plan(demandedMargins, s.InputSeed+1) }})
	seeksViolation := result.LacksViolation && !s.hasAcceptedOverlap
	if !s.OnlyMargin && (s.Rules.MinMargin != nil || seeksViolation) {
		plan(s.marginTier(), 0)
	}
}

// A marginRunner makes the runs of one measurement.
type marginRunner struct {
	search *Search
	clocks func(holder string) settings.Clocks
	inputs drawn.Inputs // that lead to the work
}

func (r marginRunner) Calm(clients int64, holder int) scenario.Scenario {
	s := r.search
	name := s.lab.Draw(Calmest{clients}).Clients[holder].Name
	sc := s.withoutLatency(s.withWorstClocks(r.clocks(name), clients))
	sc.Inputs = r.inputs
	return sc
}

func (r marginRunner) Try(sc scenario.Scenario) *target.Run { return r.search.try(sc, true) }

func (r marginRunner) Probe(sc scenario.Scenario, excuse rules.Excuse) *target.Run {
	return r.search.lab.Probe(sc, excuse)
}

func (r marginRunner) Prefer(shows func(*history.History) bool) { r.search.lab.Prefer(shows) }
func (r marginRunner) Status() target.Status                    { return r.search.lab.Status() }
func (r marginRunner) AimsOutageOf(length clock.Duration) bool  { return r.search.aimsOutageOf(length) }
func (r marginRunner) FoundLease(length clock.Duration)         { r.search.planLease(length) }
