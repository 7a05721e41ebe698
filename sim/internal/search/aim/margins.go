package aim

import (
	"fmt"
	"math"
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/base/savedinput"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/search/margin"
	"driftlock/sim/scenario"
)

// This file plans the measurements of drift margins, which package margin makes. For the critical section "export", it adds one
// entry for each of the worst clocks, such as a slow holder among fast servers. The measurement fills in that entry, adds one
// for each renewal, and may ask for further runs: faults at the edge of the lease, and an attempt to refute the figure.

// A marginPlanner plans those measurements.
type marginPlanner struct {
	scope     *scope
	agenda    *agenda
	runs      *runner
	baselines *baselines
	code      *codeTraits
	scales    *scalePlanner // plans the faults for a lease whose length a measurement finds

	hasAcceptedOverlap bool // a run in which a holder and its rival overlap has had a failure that the test accepts
}

// planMargin plans the measurement of a variant with each of the worst clocks.
func (mp *marginPlanner) planMargin(v *workVariant) {
	e := searchplan.Entry{Subject: searchplan.Work, Name: v.Name, CameLate: mp.agenda.isOver, IsVariant: v.isOptional}
	switch {
	case v.first.isShared:
		mp.agenda.add(&e).End(searchplan.Shared)
		mp.planFullSlots(v)
	case mp.agenda.isOver && mp.runs.Status() == target.Late:
		mp.agenda.add(&e).End(searchplan.OutOfTime)
	case v.isByUser:
		mp.agenda.add(&e).End(searchplan.NotByClient)
	case mp.agenda.isOver:
		mp.agenda.add(&e).End(searchplan.NoFaultFreeWork)
	case !target.HasRivals(new(mp.baselines.together())):
		mp.agenda.add(&e).End(searchplan.NoRivals)
	default:
		for _, clocks := range mp.worstClocks() {
			entry := new(e)
			mp.agenda.plan(entry, mp.marginPriority(v), func() searchplan.Reason { return mp.measure(entry, v, clocks) })
		}
	}
}

// planFullSlots plans the run that stands in for the margin of work that may have several holders.
func (mp *marginPlanner) planFullSlots(v *workVariant) {
	if mp.agenda.isOver || mp.scope.OnlyMargin {
		return
	}
	if !v.IsSection || v.isOptional || v.isByUser {
		return
	}
	// Several holders means at least two, and it takes one more client to exceed that limit.
	if mp.scope.settings.MostClients < 3 {
		return
	}
	e := &searchplan.Entry{Subject: searchplan.Machine, Name: fmt.Sprintf("a holder of %q", v.Name), Fault: searchplan.LateGrant}
	mp.agenda.plan(e, mp.marginPriority(v), func() searchplan.Reason {
		c := mp.marginConfig(v)
		c.Clients = int64(mp.scope.settings.MostClients)
		return margin.FillSlots(marginTestbed{mp.runs.Lab, mp, mp.worstClocks()[0], v.inputs}, c)
	})
}

// marginPriority puts the variants that can wait last, so that they take no fault away from a search of limited size.
func (mp *marginPlanner) marginPriority(v *workVariant) priority {
	p := priority{tier: mp.scope.marginTier()}
	if p.tier == margins && mp.measuresEarly(v) {
		p.tier = firstRaces
	}
	switch {
	case v.canWait && p.tier != requiredMargins:
		p.round = math.MaxInt
	case v.canWait:
		p.rank = 2
	case v.IsExact:
		p.rank = 1
	}
	return p
}

// measuresEarly reports whether a variant is measured before the faults at calls. A short search would otherwise end
// first, and so pass work that outlasts its lease. A suite has a property of its own for the margin.
func (mp *marginPlanner) measuresEarly(v *workVariant) bool {
	return mp.scope.IsShort && !v.isOptional && !mp.scope.Options.Suite.IsSet
}

// worstClocks returns the clocks under which a lease may be the shortest. With a Skew, a clock can't both start at the
// limit and drift on.
func (mp *marginPlanner) worstClocks() []func(holder string) space.Clocks {
	if mp.scope.settings.Skew != nil {
		return []func(string) space.Clocks{
			func(holder string) space.Clocks { return space.Clocks{Slow: holder, Ahead: holder} },
			func(holder string) space.Clocks { return space.Clocks{Behind: holder} },
		}
	}
	return []func(string) space.Clocks{
		func(holder string) space.Clocks { return space.Clocks{Slow: holder, Behind: holder} },
	}
}

func (mp *marginPlanner) marginConfig(v *workVariant) margin.Config {
	clients, hasRoles := v.clients()
	return margin.Config{
		Space: mp.scope.Space, Options: mp.scope.Options, OnlyMargin: mp.scope.OnlyMargin, Observer: mp.scope.Observer,
		Work: v.WorkKind, Holder: v.holder, Clients: clients, HasRoles: hasRoles,
		TTLs: mp.runs.TTLs(), LongTTLs: mp.code.longTTLs, LongestRenewed: mp.code.longestRenewed(),
	}
}

// measure ends the entry about the grant of a variant, adds those about its renewals, and plans what follows from them.
func (mp *marginPlanner) measure(grant *searchplan.Entry, v *workVariant, clocks func(holder string) space.Clocks) searchplan.Reason {
	result := margin.Measure(marginTestbed{mp.runs.Lab, mp, clocks, v.inputs}, mp.marginConfig(v))
	grant.State, grant.Reason, grant.Margin = result.Grant.State, result.Grant.Reason, result.Grant.Margin
	grant.IsOnlyCutPoint = result.Grant.IsOnlyCutPoint
	own := []*searchplan.Entry{grant}
	for _, renewal := range result.Renewals {
		renewal.IsVariant = grant.IsVariant
		own = append(own, mp.agenda.add(renewal))
	}
	mp.planFollowUps(result.FollowUps)
	mp.hasAcceptedOverlap = mp.hasAcceptedOverlap || result.HasAcceptedOverlap
	switch {
	case mp.isRedundant(v, own):
		for _, e := range own {
			if e.State == searchplan.Skipped || e.Margin == nil {
				e.State = searchplan.Counted
			}
		}
	case !v.canWait || mp.hasLeastMargin(own): // the refuter costs as much as twenty measurements
		mp.planRefutation(v, result)
	}
	return searchplan.OK
}

// hasLeastMargin reports whether the entries of one variant have a smaller margin than all others so far.
func (mp *marginPlanner) hasLeastMargin(own []*searchplan.Entry) bool {
	ours := (&searchplan.Plan{Entries: own}).Least(searchplan.Measured, searchplan.Skipped)
	others := mp.leastBeside(own, func(*searchplan.Entry) bool { return true })
	return ours != nil && (others == nil || ours.Rounded() < others.Rounded())
}

func (mp *marginPlanner) planFollowUps(list []margin.FollowUp) {
	for _, f := range list {
		if f.Run == nil {
			mp.agenda.add(f.Entry)
			continue
		}
		mp.agenda.planWithin(!f.IsBeyondCap, f.Entry, priority{tier: edges}, func() searchplan.Reason {
			why, more := f.Run()
			mp.planFollowUps(more)
			return why
		})
	}
}

// planRefutation plans the refuter for a margin that the test requires, or that is negative without a violation. Deepen runs
// it for each margin, with the seed of the search.
func (mp *marginPlanner) planRefutation(v *workVariant, result margin.Result) {
	if result.Refute == nil {
		return
	}
	plan := func(t tier, seed uint64) {
		e := &searchplan.Entry{Subject: searchplan.Machine, Name: fmt.Sprintf("the margin of %q", v.Name), Fault: searchplan.Refutation}
		mp.agenda.plan(e, priority{tier: t, rank: 1}, func() searchplan.Reason { return result.Refute(seed) })
	}
	mp.agenda.forDeepen(func() { plan(requiredMargins, mp.scope.InputSeed+1) })
	seeksViolation := result.LacksViolation && !mp.hasAcceptedOverlap
	if !mp.scope.OnlyMargin && (mp.scope.Options.MinMargin != nil || seeksViolation) {
		plan(mp.scope.marginTier(), 0)
	}
}

// A marginTestbed makes the runs of one measurement.
type marginTestbed struct {
	Lab
	planner *marginPlanner
	clocks  func(holder string) space.Clocks
	inputs  savedinput.Inputs // that lead to the work
}

func (r marginTestbed) FaultFree(clients int64, holder int) scenario.Scenario {
	b := r.planner.baselines
	name := r.Draw(Calmest{clients}).Clients[holder].Name
	sc := b.withoutLatency(b.withWorstClocks(r.clocks(name), clients))
	sc.Inputs = r.inputs
	return sc
}

func (r marginTestbed) Try(sc scenario.Scenario) *outcome.Outcome {
	return r.planner.runs.try(sc, true)
}

func (r marginTestbed) Once(sc scenario.Scenario, ok bool) searchplan.Reason {
	return r.planner.runs.once(sc, ok)
}
func (r marginTestbed) AimsOutageOf(length clock.Duration) bool {
	return r.planner.scales.aimsOutageOf(length)
}
func (r marginTestbed) FoundLease(length clock.Duration) { r.planner.scales.planLease(length) }

// isRedundant reports whether the entries of a variant say nothing that the others don't. A similar name may be one that
// only a single run has, and some inputs make the work too short to be measured. Neither casts doubt on the margin.
func (mp *marginPlanner) isRedundant(v *workVariant, own []*searchplan.Entry) bool {
	if !v.IsExact {
		return false
	}
	known := mp.leastBeside(own, func(e *searchplan.Entry) bool { return e.Name == v.Name })
	return !slices.ContainsFunc(own, func(e *searchplan.Entry) bool {
		switch {
		case e.Reason.MayWorkLater() || e.Reason == searchplan.OutOfTime:
			return true
		case e.Margin == nil:
			return false
		case v.difference != otherInputs:
			return true
		case known != nil:
			return e.Margin.Rounded() < known.Rounded()
		}
		// The first measurement has another name, or is in another shard.
		isTooSmall := e.Margin.Is < 0 || mp.scope.Options.MinMargin != nil && e.Margin.Rounded() < *mp.scope.Options.MinMargin
		return e.State == searchplan.Measured || isTooSmall
	})
}

// leastBeside returns the least measured margin of some entries, apart from those of one variant, or nil.
func (mp *marginPlanner) leastBeside(own []*searchplan.Entry, counts func(*searchplan.Entry) bool) *searchplan.Margin {
	others := searchplan.Plan{Entries: mp.agenda.Where(func(e *searchplan.Entry) bool { return counts(e) && !slices.Contains(own, e) })}
	return others.Least(searchplan.Measured)
}
