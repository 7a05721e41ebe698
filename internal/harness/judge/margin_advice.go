package judge

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"driftlock/clock"
	factors "driftlock/internal/harness/advice"
	"driftlock/internal/harness/ledger"
	"driftlock/internal/simdata/arith"
	"driftlock/internal/simdata/event"
	"driftlock/internal/simdata/rules"
	"driftlock/sim/history"
	"driftlock/sim/scenario"
	"driftlock/sim/space"
)

// This file says by how much a lease must end earlier. The test must pass when the advice is followed, so each figure is from a
// whole measurement and has a reserve.

// leaseInvariants are those that a lease violates if it is trusted for too long.
var leaseInvariants = []scenario.Invariant{scenario.TwoHolders, scenario.TrustedTooLong, scenario.LostUpdate, scenario.StaleWrite}

// measureIn returns the ledger of a measurement in a space, or nil if the space has no margins or the time ran out.
func (j *Judge) measureIn(p *diagnosisBudget, sp space.Space) *ledger.Ledger {
	searched, settings, aimed := j.space, j.settings, j.aimed
	defer func() { j.space, j.settings, j.aimed = searched, settings, aimed }()
	defer func(was bool) { j.onlyMeasures = was }(j.onlyMeasures)
	s := NewSearch(j, sp)
	if aimed != nil {
		s.InputSeed = aimed.InputSeed
	}
	if !s.Has(rules.LeaseEdge) {
		return nil
	}
	if s.Measure(func() bool { return p.allows(preventing) }) != nil || p.timedOut[preventing] {
		return nil
	}
	return s.Coverage.Ledger
}

// measureForAdvice measures the margins after a failure that a larger allowance may cure. The search has ended at that failure,
// often before its own measurement.
func (j *Judge) measureForAdvice(p *diagnosisBudget, o *Outcome) {
	mayCure := o.Failure == Fatal && o.drifts() || o.Violation != nil && slices.Contains(leaseInvariants, o.Violation.Invariant)
	if j.margins == nil && j.space != nil && j.code && mayCure && (o.has(history.Entered) || o.has(history.Used)) {
		j.margins = j.measureIn(p, *j.space)
	}
}

// knownMargins returns what the search and that measurement have seen.
func (j *Judge) knownMargins() *ledger.Ledger {
	known := new(ledger.Ledger)
	if j.margins != nil {
		known.Join(j.margins)
	}
	if j.aimed != nil {
		known.Join(&j.aimed.Ledger)
	}
	return known
}

// negativeMargins returns the least of each piece of work that lacks one, the least first.
func negativeMargins(l *ledger.Ledger) (list []*ledger.Entry) {
	entries := l.Where(func(e *ledger.Entry) bool {
		return e.State != ledger.Counted && e.Margin != nil && e.Margin.Rounded() < 0
	})
	slices.SortStableFunc(entries, func(a, b *ledger.Entry) int { return cmp.Compare(a.Margin.Rounded(), b.Margin.Rounded()) })
	for _, e := range entries {
		if !slices.ContainsFunc(list, func(other *ledger.Entry) bool { return other.Name == e.Name }) {
			list = append(list, e)
		}
	}
	return list
}

// marginAdvice returns what to do about each negative margin, if the failure may come from one.
func (j *Judge) marginAdvice(o *Outcome) (texts []string) {
	if o.Failure != Fatal && (o.Violation == nil || !slices.Contains(leaseInvariants, o.Violation.Invariant)) {
		return nil
	}
	known := j.knownMargins()
	for _, e := range negativeMargins(known) {
		if text := marginCure(known, e); text != "" && e.Margin.Unfenced && !slices.Contains(texts, text) {
			texts = append(texts, text)
		}
	}
	return texts
}

// marginCure returns what to do about a negative margin, or "". To count from the request cures it only if the margin is
// positive without late replies.
func marginCure(l *ledger.Ledger, e *ledger.Entry) string {
	m := e.Margin
	switch isUnbounded := e.Reason.MayWorkLater(); {
	case m.FromReply && (m.Is+m.ByReplies >= 0 || isUnbounded):
		return "count the lease from before the request that takes or renews it, and not from its reply, which may be late"
	case m.Ending.Kind != "":
		return fmt.Sprintf("let the next holder wait at least %v longer when %s, because the last one need not learn that",
			lacking(m, 0), ending(m.Ending))
	case isUnbounded:
		return ""
	}
	return allowanceAdvice(l, m, 0) + ": the drift margin is " + marginText(l, m, m.IsRefuted || e.Reason == ledger.OnSchedule)
}

// lacking returns by how much a margin must grow to reach a wanted one. It adds the precision of the measurement and a
// fiftieth, because a clock that waits may be fast.
func lacking(m *ledger.Margin, wanted clock.Duration) clock.Duration {
	precision := min(3*clock.Duration(time.Millisecond), m.Lease/100)
	lack := wanted - m.Is
	return clock.Duration(arith.RoundUp(int64(lack+lack/50+precision), 2))
}

// allowanceAdvice says how a margin reaches a wanted one. The refuter stops at the first gap that it finds too small, so its
// figure is not enough for that. Nor is one that includes a rival's wait for its schedule.
func allowanceAdvice(l *ledger.Ledger, m *ledger.Margin, wanted clock.Duration) string {
	lack := lacking(m, wanted)
	endless := l.Where(func(e *ledger.Entry) bool { return e.Name == m.Work && e.Reason == ledger.NoDeadline })
	waits := l.Where(func(e *ledger.Entry) bool { return e.Margin == m && e.Reason == ledger.OnSchedule })
	switch {
	case m.Is < 0 && (len(endless) > 0 || -m.Is >= m.Lease): // no allowance is enough
		return "end the work at a deadline that counts from before the request which takes or renews the lease"
	case m.IsRefuted || len(waits) > 0:
		return fmt.Sprintf("stop the work more than %v earlier in each lease, and measure again: the true margin may be lower", lack)
	case m.OwnTTL > lack:
		return factorAdvice(m.OwnFactor + clock.Ratio(int64(lack), int64(m.OwnTTL)).Elapsed(1e9))
	}
	return fmt.Sprintf("stop the work at least %v earlier in each lease", lack)
}

func factorAdvice(ppb int64) string {
	return fmt.Sprintf("give the lock redlock.WithClockDriftFactor(%v)", factors.Factor(arith.RoundUp(ppb, 2)))
}

// ownFactor returns the drift factor of the first lock of a run, if the code has set that itself or has built the lock.
func (o *Outcome) ownFactor() (ppb int64, isOwn bool) {
	const tolerance = 100_000 // of a lock whose first request has left a little after its call
	h := o.History
	i := slices.IndexFunc(h.All, func(e history.Event) bool { return e.Kind == history.Granted })
	if i < 0 || len(h.Calls) == 0 {
		return 0, false
	}
	ppb = event.GrantedFactor(h, &h.All[i])
	ofScenario, _ := scenario.FactorPPB(h.Scenario.Lock.Factor) // the scenario is checked
	if ppb >= 0 && max(ppb-ofScenario, ofScenario-ppb) > tolerance {
		return ppb, true
	}
	return ofScenario, slices.ContainsFunc(h.All, func(e history.Event) bool { return event.WantsOwnLock(&e) })
}

// participants returns the scenario as a report describes it: without the servers that the code has not used, and with the
// drift factor that the code has set.
func (o *Outcome) participants() scenario.Scenario {
	sc := event.Participants(o.History)
	if ppb, isOwn := o.ownFactor(); isOwn {
		sc.Lock.Factor = factors.Factor(arith.RoundNearest(ppb, 3)).String()
	}
	return sc
}

// blamesLock reports whether a violation is explained as one of a lock, whose settings are the scenario's. It is not if the
// code has chosen a drift factor that is too small for the clocks.
func (j *Judge) blamesLock(o *Outcome) bool {
	return o.Violation != nil && (!j.code || o.ofTheLock() && j.neededFactor(o) == 0)
}

// neededFactor returns the drift factor that covers the clocks of a run's space, if the code's own is too small for them, and
// otherwise 0.
func (j *Judge) neededFactor(o *Outcome) (ppb int64) {
	own, isOwn := o.ownFactor()
	isOfLease := o.Violation != nil && slices.Contains(leaseInvariants, o.Violation.Invariant)
	needed := 2 * 1000 * o.Scenario.ClockBound.Including(&o.Scenario).DriftPPM
	if !isOwn || !isOfLease || !o.drifts() || j.rules.HasOwnLocker || own+own/20 >= needed {
		return 0
	}
	return needed
}
